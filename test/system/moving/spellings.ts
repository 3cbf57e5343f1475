/** A server replicates options as its client has typed them, and the importer takes them in every order. */

import assert from 'node:assert/strict';
import type { Fixture } from '../harness/fixture.ts';
import { connect, latestRedis, referenceValkey } from '../harness/redis-server.ts';
import { demandEqual } from './contents.ts';
import { withMaster } from './following.ts';
import { LONE, Move } from './move.ts';

const HASH = ['HSET key a 1 NX 2 FIELDS 3', 'HEXPIRE key 5000 FIELDS 1 a'];
const STRING = ['SET key 5 EX 5000'];
const STREAM = [
  ...[1, 2, 3, 4].map((id) => `XADD key ${id} f v`),
  'XGROUP CREATE key g 0',
  'XREADGROUP GROUP g c COUNT 3 STREAMS key >',
];

/** What prepares the key, the command's first words, the options to permute, and its last words. */
const ROWS: readonly (readonly [string[], string, string[], string?])[] = [
  [HASH, 'HEXPIRE key 9000', ['NX', 'FIELDS 3 a NX FIELDS']],
  [HASH, 'HPEXPIRE key 9000000', ['GT', 'FIELDS 2 a NX']],
  [HASH, 'HGETEX key', ['EX 9000', 'FIELDS 2 a NX']],
  [HASH, 'HSETEX key', ['EX 9000', 'FXX', 'FIELDS 2 a EX FIELDS FNX']],
  [HASH, 'HSETEX key', ['KEEPTTL', 'XX', 'FIELDS 1 a 2']],
  [HASH, 'HSETEX key', ['EX 8000', 'EX 9000', 'FIELDS 1 a 2']],
  [HASH, 'HPERSIST key any 1 a', []],
  [HASH, 'HGETDEL key any 1 a', []],
  [STRING, 'SET key 7', ['IFEQ 5', 'GET', 'EX 9000']],
  [STRING, 'MSETEX 1 key 7', ['XX', 'EX 8000', 'EX 9000']],
  [STRING, 'INCREX key', ['BYFLOAT 0.5', 'EX 9000', 'UBOUND 9']],
  [STREAM, 'XADD key', ['MAXLEN ~ 2', 'LIMIT 5', 'LIMIT 9'], '* f v'],
  [STREAM, 'XADD key', ['IDMP p LIMIT', 'MINID 3', 'DELREF'], '* f v'],
  [STREAM, 'XACKDEL key g', ['DELREF', 'IDS 2 1 4']],
  [STREAM, 'XDELEX key', ['ACKED', 'IDS 2 1 4']],
];

const ordersOf = (items: readonly string[]): string[][] =>
  items.length === 0
    ? [[]]
    : items.flatMap((it, at) => ordersOf(items.toSpliced(at, 1)).map((rest) => [it, ...rest]));

/** Each order gets a key of its own. A server refuses the orders and the commands that it does not know. */
const COMMANDS = ROWS.flatMap(([setup, head, options, tail]) =>
  ordersOf(options).map((order) => [...setup, [head, ...order, tail ?? ''].join(' ').trim()]),
).flatMap((lines, at) => lines.map((line) => line.replace('key', `key${at}`).split(' ')));

export async function spellings(fixture: Fixture): Promise<void> {
  for (const program of [latestRedis(), referenceValkey()]) {
    await withMaster(fixture.folder, { program }, async (master) => {
      const cluster = await fixture.cluster(LONE);
      using move = new Move(master, cluster);
      await move.follow();
      const connection = connect(master);
      await connection.pipeline(COMMANDS).finally(() => connection.close());
      await move.cutOver();
      assert.equal(move.repairs, 0, move.said);
      await demandEqual([master], cluster.address(1));
    });
  }
}
