import { describe, expect, test } from 'vitest';
import type { DiskCode, DiskOperation } from '../../../src/core/disk.ts';
import type { NodeEvent } from '../../../src/node/contract.ts';
import type { Node } from '../../../src/node/node.ts';
import type { SimulatedDisk } from '../../world/disk.ts';
import type { SimulatedProcess } from '../../world/process.ts';
import { SyncSafetyCheck } from './sync-safety.ts';

const SYNC: DiskOperation = { kind: 'sync', file: 'a' };
const READ: DiskOperation = { kind: 'read', file: 'a', offset: 0, length: 1, fresh: false };
const FAILED = { code: 'DISK_FAILED', detail: 'EIO in a sync' } as const;

/** A fake node with only the fields that the checker reads. */
function setup() {
  let incarnation = 1;
  const file = { isSettled: () => true };
  const find = () => file;
  const disk = { onOperation: null, find } as unknown as SimulatedDisk;
  const process = { incarnation: () => incarnation } as unknown as SimulatedProcess;
  const checker = new SyncSafetyCheck(process, disk);
  const completion = { ticket: 1, code: 'OK' as DiskCode, bytes: new Uint8Array(0), files: [] };
  return {
    file,
    submit: (operation: DiskOperation) => disk.onOperation!('submitted', operation, null),
    complete: (operation: DiskOperation, code: DiskCode) =>
      disk.onOperation!('completed', operation, code),
    hear: () => checker.heard({ kind: 'disk', completion } satisfies NodeEvent),
    turn: (failure: Node['failure'], phase = 'serving') =>
      checker.afterTurn({ failure, state: { phase } } as unknown as Node),
    restart: () => {
      incarnation++;
    },
  };
}

describe('a sync that failed', () => {
  test('stops the node in the turn that receives the failure', () => {
    const { complete, hear, turn } = setup();
    complete(READ, 'EIO');
    complete(SYNC, 'EIO');
    turn(null);
    hear();
    turn(null);
    hear();
    expect(() => turn(null)).toThrow('continues after a failed sync');
    expect(() => turn(FAILED)).not.toThrow();
  });

  test('includes synced writes and directory syncs', () => {
    const write = { kind: 'write', file: 'a', offset: 0, parts: [], sync: true } as const;
    for (const operation of [write, { kind: 'sync-directory' } as const]) {
      const { complete, hear, turn } = setup();
      complete(operation, 'ENOSPC');
      hear();
      expect(() => turn(null)).toThrow('continues');
    }
  });

  test.each(['x.tmp', 'x.values'])('excludes a write to %s on a full disk', (file) => {
    const write = { kind: 'write', file, offset: 0, parts: [], sync: true } as const;
    const { complete, hear, turn } = setup();
    complete(write, 'ENOSPC');
    hear();
    expect(() => turn(null)).not.toThrow();
    complete(write, 'EIO');
    hear();
    expect(() => turn(null)).toThrow('continues');
  });

  test('does not affect a stopped node or a later process', () => {
    const { complete, hear, turn, restart } = setup();
    complete(SYNC, 'EIO');
    hear();
    expect(() => turn(null, 'stopped')).not.toThrow();
    restart();
    expect(() => turn(null)).not.toThrow();
  });
});

describe('a disk that is down', () => {
  test('gets no write and no sync, but may be read', () => {
    const { submit, turn } = setup();
    submit(SYNC);
    turn(FAILED);
    expect(() => submit(READ)).not.toThrow();
    expect(() => submit(SYNC)).toThrow('a sync for a disk that is down');
  });

  test('is usable again after a restart', () => {
    const { submit, turn, restart } = setup();
    submit(READ);
    turn(FAILED);
    restart();
    expect(() => submit(SYNC)).not.toThrow();
  });
});

test('a file is not renamed before it is synced', () => {
  const { file, submit } = setup();
  const rename = { kind: 'rename', source: 'a.tmp', target: 'a' } as const;
  expect(() => submit(rename)).not.toThrow();
  file.isSettled = () => false;
  expect(() => submit(rename)).toThrow('a.tmp is renamed before its content is synced');
});
