import { describe, expect, test } from 'vitest';
import { DEFAULT_SETTINGS } from '../../src/core/settings.ts';
import type { Settings } from '../../src/core/types.ts';
import { ConnectionModel, ModelKeys } from './connection-model.ts';
import { ConnectionOrder } from './connection-order.ts';
import { Journal } from './reference/journal.ts';

const SETTINGS = { ...DEFAULT_SETTINGS, tableSeed: '0123456789abcdef' } as Settings;
const [OK, QUEUED] = ['+OK', '+QUEUED'];

/** Plays lines of a command and its reply on one connection. */
function play(...steps: (readonly [command: string, reply: string])[]): () => void {
  const model = new ConnectionModel('a client', new ModelKeys(SETTINGS));
  return () => {
    for (const [command, reply] of steps) model.answered(command.split(' '), `${reply}\r\n`);
  };
}

describe('the model of a connection', () => {
  const selected = [
    ['SELECT 4', OK],
    ['SET k v', OK],
  ] as const;

  test('expects the selected database until RESET', () => {
    expect(play(...selected, ['RESET', '+RESET'], ['GET k', '$-1'])).not.toThrow();
    expect(play(...selected, ['HELLO 3', '%0'], ['GET k', '_'])).toThrow('GET has the reply');
  });

  test('expects EXEC to fail exactly if a watched key was written', () => {
    const exec = (reply: string) =>
      [
        ['MULTI', OK],
        ['DEL other', QUEUED],
        ['EXEC', reply],
      ] as const;
    const cameAndWent = [
      ['WATCH k', OK],
      ['SET k v', OK],
      ['DEL k', ':1'],
    ] as const;
    expect(play(...cameAndWent, ...exec('*-1'))).not.toThrow();
    expect(play(...cameAndWent, ...exec('*1\r\n:0'))).toThrow('EXEC has the reply');
    expect(play(['WATCH k', OK], ...selected, ...exec('*-1'))).toThrow('EXEC has the reply');
  });
});

describe('the order of a connection', () => {
  function twoWrites() {
    const [keys, journal] = [new ModelKeys(SETTINGS), new Journal()];
    journal.follow(keys.store);
    const order = new ConnectionOrder(journal, 'k');
    const first = order.stamp(0, (stamp) => ['SET', 'k1', stamp]);
    const second = order.stamp(0, (stamp) => ['SET', 'k2', stamp]);
    const commit = (words: string[], database = 0): void => {
      keys.run(words, database, 2);
      order.followLog();
    };
    return { order, first, second, commit };
  }

  test('is violated by a write that overtakes one of another key', () => {
    const { first, second, commit } = twoWrites();
    commit(second);
    expect(() => commit(first)).toThrow('took effect before the earlier write 1');
  });

  test('is violated by a write in another database', () => {
    const { first, commit } = twoWrites();
    expect(() => commit(first, 4)).toThrow('ran in database 4');
  });

  test('is violated by a read that goes back behind an earlier read of another key', () => {
    const { order, first, second, commit } = twoWrites();
    commit(first);
    commit(second);
    order.checkRead(0, 'k1', { found: 1, seen: 2 });
    expect(() => order.checkRead(0, 'k1', { found: 0, seen: 2 })).toThrow('GET k1 misses write 1');
  });
});
