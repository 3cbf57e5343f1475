/** Load from the redis-benchmark or valkey-benchmark beside a server's program, in turns. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { HOST } from '../ports.ts';
import { median } from '../table.ts';

export interface Burst {
  readonly words: readonly string[];
  readonly connections: number;
  readonly pipeline: number;
  readonly requests: number;
  /** `__rand_int__` takes each number below `requests` once. Only valkey-benchmark can do that. */
  readonly inOrder?: boolean;
}

/** `__rand_int__` in a word is one of so many numbers. */
export const RANDOM_MAX = 100_000;

export const benchmarkOf = (server: string): string => server.replace(/-server$/, '-benchmark');

/** Returns the requests per second. The program fails on an error reply. */
export async function sendBurst(server: string, port: number, burst: Burst): Promise<number> {
  const { words, connections, pipeline, requests, inOrder = false } = burst;
  const numbers = inOrder ? `-r ${requests} --sequential` : `-r ${RANDOM_MAX}`;
  const flags = `-h ${HOST} -p ${port} -c ${connections} -P ${pipeline} -n ${requests} ${numbers} --csv`;
  const { stdout } = await promisify(execFile)(benchmarkOf(server), [
    ...flags.split(' '),
    ...words,
  ]);
  return Number(stdout.trim().split('\n').at(-1)!.split('","')[1]);
}

export interface Measured {
  readonly rate: number;
  /** CPU time for each request, by process. */
  readonly micros: readonly number[];
}

export interface Compared {
  readonly ours: Measured;
  readonly theirs: Measured;
  /** The median of each round's ratio of rates. */
  readonly ratio: number;
}

type Side = () => Promise<Measured>;

/** Medians over the rounds. One more round comes first and lets V8 compile. */
export async function inTurns(rounds: number, ours: Side, theirs: Side): Promise<Compared> {
  const own: Measured[] = [];
  const other: Measured[] = [];
  for (let round = 0; round <= rounds; round++) {
    if (round % 2 === 0) other.push(await theirs());
    own.push(await ours());
    if (round % 2 === 1) other.push(await theirs());
  }
  const ratio = median(own.map(({ rate }, round) => rate / other[round]!.rate).slice(1));
  return { ours: mediansOf(own.slice(1)), theirs: mediansOf(other.slice(1)), ratio };
}

const mediansOf = (rounds: readonly Measured[]): Measured => ({
  rate: median(rounds.map(({ rate }) => rate)),
  micros: rounds[0]!.micros.map((_, at) => median(rounds.map(({ micros }) => micros[at]!))),
});
