import { describe, expect, test } from 'vitest';
import type { NodeState } from '../../../src/node/state.ts';
import { checkSnapshotStatesAgree, SnapshotProgressCheck } from './snapshot-progress.ts';

describe('started snapshots', () => {
  function setup() {
    const files = {
      save: null as object | null,
      files: [] as object[],
      transfers: [] as { to: object; file: object | null }[],
      incoming: { tempFile: null as object | null },
      pending: new Map<number, object>(),
    };
    const raft = { commitIndex: 4 };
    const groups = [{ files, raft, install: { incoming: null } }];
    const node = { config: { id: 1 }, now: 50, groups } as unknown as NodeState;
    const snapshotProgress = new SnapshotProgressCheck();
    return { files, turn: () => snapshotProgress.afterTurn(node) };
  }

  const saveOf = (index: number) => ({ meta: { index } });
  const whole = (index: number) => ({ index, status: 'whole' });

  test('a save is not abandoned for the next snapshot', () => {
    const { files, turn } = setup();
    files.save = saveOf(5);
    turn();
    files.files = [whole(5)];
    files.save = saveOf(8);
    turn();
    files.save = saveOf(9);
    expect(turn).toThrow('node 1 abandons snapshot 8 for the next one');
  });

  test('progress resets the timeout of a transfer', () => {
    const transfer = { to: { id: 2 }, file: whole(5), round: 1, ackedBytes: 0, progressAt: 0 };
    const { files, turn } = setup();
    files.transfers = [transfer];
    turn();
    Object.assign(transfer, { ackedBytes: 100, progressAt: 50 });
    turn();
    Object.assign(transfer, { ackedBytes: 200, progressAt: 0 });
    expect(turn).toThrow('its timeout was not reset');
  });

  test('a failed save may be followed by another', () => {
    const { files, turn } = setup();
    files.save = saveOf(5);
    turn();
    files.save = null;
    turn();
    files.save = saveOf(8);
    turn();
  });

  test('a leader keeps sending the same file while it is intact', () => {
    const { files, turn } = setup();
    const [old, next, newest] = [whole(5), whole(8), whole(9)];
    const transfer = { to: { id: 2 }, file: old };
    files.transfers = [transfer];
    files.files = [old, next];
    turn();
    old.status = 'damaged';
    transfer.file = next;
    turn();
    files.files = [next, newest];
    transfer.file = newest;
    expect(turn).toThrow('node 1 sends node 2 snapshot 9, and not the rest of 8');
  });

  test('a fully received file is not abandoned for another', () => {
    const { files, turn } = setup();
    const arrived = { index: 5, isComplete: true };
    files.incoming.tempFile = arrived;
    files.pending.set(1, { kind: 'writer', tempFile: arrived });
    turn();
    files.incoming.tempFile = { index: 8, isComplete: false };
    expect(turn).toThrow('node 1 has all of snapshot 5, and begins with another');
  });

  test('a damaged or outdated file may be replaced', () => {
    const { files, turn } = setup();
    files.incoming.tempFile = { index: 5, isComplete: true };
    turn();
    const late = { index: 3, isComplete: true };
    files.incoming.tempFile = late;
    files.pending.set(1, { kind: 'writer', tempFile: late });
    turn();
    files.incoming.tempFile = { index: 8, isComplete: false };
    turn();
  });
});

describe('agreement within a node', () => {
  const IDLE = { tempFile: null, isBusy: false, mayHaveFile: false };
  const SOUND = {
    id: 0,
    raft: { isQuarantined: false },
    rebuild: null,
    install: { incoming: null },
    store: { paused: null },
    files: { own: IDLE, incoming: IDLE, load: null },
  };

  const runCheck = (group: object): void =>
    checkSnapshotStatesAgree({
      config: { id: 1 },
      groups: [{ ...SOUND, ...group }],
    } as unknown as NodeState);

  test('a group is quarantined exactly while its state is being rebuilt', () => {
    runCheck({});
    runCheck({ raft: { isQuarantined: true }, rebuild: {} });
    expect(() => runCheck({ raft: { isQuarantined: true } })).toThrow(
      'is quarantined without a rebuild',
    );
    expect(() => runCheck({ rebuild: {} })).toThrow('rebuilds without quarantine');
  });

  test('a snapshot that is to be installed is being loaded, or waits for a paused job', () => {
    runCheck({ install: { incoming: { stage: 'loading' } }, store: { paused: {} } });
    runCheck({ install: { incoming: { stage: 'loading' } }, files: { ...SOUND.files, load: {} } });
    expect(() => runCheck({ install: { incoming: { stage: 'loading' } } })).toThrow(
      'is not being loaded',
    );
  });

  test('the file of an abandoned snapshot is removed at once', () => {
    const left = { ...IDLE, mayHaveFile: true };
    runCheck({ files: { ...SOUND.files, own: { ...left, isBusy: true } } });
    expect(() => runCheck({ files: { ...SOUND.files, own: left } })).toThrow('keeps the file');
  });
});
