import { describe, expect, test } from 'vitest';
import type { NodeState } from '../../../src/node/state.ts';
import { BegunCheck, checkAgreeing } from './snapshot-progress.ts';

describe('started snapshots', () => {
  function bench() {
    const files = {
      save: null as object | null,
      files: [] as object[],
      transfers: [] as { to: object; file: object | null }[],
      incoming: { landing: null as object | null },
      pending: new Map<number, object>(),
    };
    const raft = { commitIndex: 4 };
    const node = { config: { id: 1 }, groups: [{ files, raft }] } as unknown as NodeState;
    const begun = new BegunCheck();
    return { files, turn: () => begun.afterTurn(node) };
  }

  const saveOf = (index: number) => ({ meta: { index } });
  const whole = (index: number) => ({ index, standing: 'whole' });

  test('a snapshot in the making is not given up for the next one', () => {
    const { files, turn } = bench();
    files.save = saveOf(5);
    turn();
    files.files = [whole(5)];
    files.save = saveOf(8);
    turn();
    files.save = saveOf(9);
    expect(turn).toThrow('node 1 gives up its snapshot 8 for the next one');
  });

  test('one that failed may be followed by another, later', () => {
    const { files, turn } = bench();
    files.save = saveOf(5);
    turn();
    files.save = null;
    turn();
    files.save = saveOf(8);
    turn();
  });

  test('who is being sent a file goes on getting this file while there is nothing wrong with it', () => {
    const { files, turn } = bench();
    const [old, next, newest] = [whole(5), whole(8), whole(9)];
    const transfer = { to: { id: 2 }, file: old };
    files.transfers = [transfer];
    files.files = [old, next];
    turn();
    old.standing = 'damaged';
    transfer.file = next;
    turn();
    files.files = [next, newest];
    transfer.file = newest;
    expect(turn).toThrow('node 1 sends node 2 snapshot 9, and not the rest of 8');
  });

  test('a file of which all is here is not given up for another', () => {
    const { files, turn } = bench();
    const arrived = { index: 5, isComplete: true };
    files.incoming.landing = arrived;
    files.pending.set(1, { kind: 'lane', landing: arrived });
    turn();
    files.incoming.landing = { index: 8, isComplete: false };
    expect(turn).toThrow('node 1 has all of snapshot 5, and begins with another');
  });

  test('one that was found to be wrong, or came too late, makes room for another', () => {
    const { files, turn } = bench();
    files.incoming.landing = { index: 5, isComplete: true };
    turn();
    const late = { index: 3, isComplete: true };
    files.incoming.landing = late;
    files.pending.set(1, { kind: 'lane', landing: late });
    turn();
    files.incoming.landing = { index: 8, isComplete: false };
    turn();
  });
});

describe('agreement within a node', () => {
  const IDLE = { landing: null, isBusy: false, isLittered: false };
  const SOUND = {
    id: 0,
    raft: { isQuarantined: false },
    rebuild: null,
    installing: null,
    files: { own: IDLE, incoming: IDLE, load: null },
  };

  const look = (group: object): void =>
    checkAgreeing({ config: { id: 1 }, groups: [{ ...SOUND, ...group }] } as unknown as NodeState);

  test('a group stands back while its state is being rebuilt, and no longer', () => {
    look({});
    look({ raft: { isQuarantined: true }, rebuild: {} });
    expect(() => look({ raft: { isQuarantined: true } })).toThrow('stands back with a sound state');
    expect(() => look({ rebuild: {} })).toThrow('goes on without its state');
  });

  test('a snapshot that is to be installed is being loaded', () => {
    look({ installing: {}, files: { ...SOUND.files, load: {} } });
    expect(() => look({ installing: {} })).toThrow('waits for a snapshot that nobody loads');
  });

  test('what is left of a snapshot that was given up is removed at once', () => {
    const left = { ...IDLE, isLittered: true };
    look({ files: { ...SOUND.files, own: { ...left, isBusy: true } } });
    expect(() => look({ files: { ...SOUND.files, own: left } })).toThrow('keeps what is left');
  });
});
