/** Compares strings of up to 512 MiB with those of Valkey. The other comparisons draw only short ones. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { Address } from '../../../src/client/address.ts';
import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { BLOCK_BYTES_MAX } from '../../../src/core/commands/cells/blocks.ts';
import type { Cluster } from '../harness/cluster.ts';
import { output, REPOSITORY } from '../harness/programs.ts';
import { ask, connect, referenceValkey, withRedis } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { rawText } from './compare.ts';
import { CLIENTS } from './install.ts';
import { RandomCommands, type Words } from './random-commands.ts';

const MIB = 1024 * 1024;
const BYTES_MAX = 512 * MIB;
/** The longest string in one piece, the end of a slice of BITOP, and the bytes of the bits 2³¹ and 2³². */
const EDGES = [8 * MIB, 9 * MIB, 256 * MIB, BYTES_MAX];
/** One in so many commands goes through whole strings, which takes Valkey up to a second. */
const PER_WHOLE = 60;
const REDISSON = join(CLIENTS, 'redisson');
const JARS = join(REPOSITORY, 'build/redisson/jars');
const BLOOM_ITEMS = 20_000;

/** Draws commands on the bytes near `edge`, and near the ends of the blocks around it. */
function commandsNear(draw: RandomCommands, edge: number, count: number): Words[] {
  const key = () => draw.pick(['{s}a', '{s}b']);
  const near = () => edge + BLOCK_BYTES_MAX * draw.pick([-2, -1, 0, 0, 0, 1]) + draw.below(7) - 4;
  const bit = () => 8 * near() + draw.below(8);
  // Valkey lets a field that starts at one of its last bits make a string longer than its limit.
  const fieldBit = () => Math.min(bit(), 8 * BYTES_MAX - 64);
  const text = () => draw.pick(['\0', '\xff', 'x\0']).repeat(draw.pick([1, 3, 4096, 5000]));
  const type = () => draw.pick(['u1', 'u8', 'i13', 'u63', 'i64']);
  const range = () =>
    draw.pick([
      [near(), near()],
      [bit(), bit(), 'BIT'],
      [-draw.below(9000), -1],
      [-1 - draw.below(70_000), -1 - draw.below(9), 'BIT'],
    ]);
  const onParts = [
    () => ['SETBIT', key(), bit(), draw.below(2)],
    () => ['GETBIT', key(), bit()],
    () => ['SETRANGE', key(), near(), text()],
    () => ['APPEND', key(), text()],
    () => ['STRLEN', key()],
    () => ['GETRANGE', key(), near(), near()],
    () => ['GETRANGE', key(), -1 - draw.below(9000), -1],
    () => ['BITFIELD', key(), 'INCRBY', type(), fieldBit(), -1, 'GET', type(), bit()],
    () => ['BITFIELD', key(), 'SET', type(), fieldBit(), draw.below(2)],
    () => ['BITCOUNT', key(), ...range()],
    () => ['BITPOS', key(), draw.below(2), ...range()],
    () => ['BITPOS', key(), draw.below(2), near()],
  ];
  const onWholes = [
    () => ['BITCOUNT', key()],
    () => ['BITPOS', key(), 1],
    () => ['BITOP', draw.pick(['AND', 'OR', 'XOR']), key(), '{s}a', '{s}b'],
    () => ['COPY', '{s}a', '{s}b', 'REPLACE'],
    () => ['RENAME', key(), key()],
    () => ['SET', key(), text()],
    ...(edge > 16 * MIB
      ? []
      : [() => ['BITOP', 'NOT', key(), key()], () => ['GETRANGE', key(), 0, -1]]),
  ];
  // These make a string of exactly `edge` bytes, and then try to make it longer.
  const first = [
    ['SETBIT', '{s}a', 8 * edge - 1, 1],
    ['APPEND', '{s}a', 'x'],
    ['SETBIT', '{s}b', 8 * edge, 1],
  ];
  const drawn = Array.from({ length: count }, () =>
    draw.pick(draw.below(PER_WHOLE) === 0 ? onWholes : onParts)(),
  );
  const last = [
    ['BITCOUNT', '{s}a'],
    ['BITCOUNT', '{s}b'],
    ['DEL', '{s}a', '{s}b'],
  ];
  return [...first, ...drawn, ...last].map((words) => words.map(String));
}

/** Each edge gets `count` commands, through the next node. */
export function longStrings(cluster: Cluster, seed: number, count: number): Promise<string> {
  const draw = new RandomCommands(seed, FEATURE_LEVEL_MAX);
  const compare = async (valkey: Address): Promise<string> => {
    for (const [at, edge] of EDGES.entries()) {
      const commands = commandsNear(draw, edge, count);
      const sides = [valkey, cluster.address(cluster.ids[at % cluster.ids.length]!)].map(connect);
      const [wanted, got] = await Promise.all(
        sides.map((side) => side.pipeline(commands).finally(() => side.close())),
      );
      for (const [row, words] of commands.entries()) {
        const [theirs, ours] = [rawText(wanted![row]!), rawText(got![row]!)];
        if (theirs === ours) continue;
        const shown = [words.join(' '), theirs, ours].map((it) => JSON.stringify(it.slice(0, 100)));
        demand(
          false,
          `command ${row} differs: ${shown[0]}\nValkey: ${shown[1]}\nours:   ${shown[2]}`,
        );
      }
    }
    return `seed ${seed}: ${count} commands agree at each of ${EDGES.length} edges`;
  };
  return withRedis([], compare, referenceValkey());
}

/** The real library fills the same filter here and in Valkey. */
export async function redissonBloom(cluster: Cluster): Promise<string> {
  const copy = ['dependency:copy-dependencies', `-DoutputDirectory=${JARS}`];
  await output(['mvn', '--quiet', '--batch-mode', ...copy], { cwd: REDISSON });
  const fill = async (address: Address): Promise<string[]> => {
    const words = ['Bloom.java', `${address.host}:${address.port}`, `${BLOOM_ITEMS}`];
    const said = await output(['java', '-cp', `${JARS}/*`, ...words], { cwd: REDISSON });
    return [
      /(?<=^result: ).*/m.exec(said)?.[0] ?? said,
      await ask(address, 'STRLEN', 'seen'),
      await ask(address, 'BITCOUNT', 'seen'),
      await ask(address, 'GETRANGE', 'seen', `${50 * MIB}`, `${51 * MIB}`),
    ];
  };
  const ours = await fill(cluster.address(cluster.ids.at(-1)!));
  assert.match(ours[0]!, new RegExp(` ${BLOOM_ITEMS + 1} added, ${BLOOM_ITEMS + 1} found`));
  assert.deepEqual(ours, await withRedis([], fill, referenceValkey()));
  return ours[0]!;
}
