/** `kv watch KEY` and `kv watch --prefix PREFIX`: prints changes as they happen. */

import { once } from 'node:events';
import type { Command } from 'commander';
import { EXIT } from '../base/exit.ts';
import type { Change } from '../core/protocol/resp/watch-pushes.ts';
import { readCursor } from '../core/protocol/resp/watching.ts';
import { exitOnClosedStdout, note, printFailure } from '../terminal/output.ts';
import { accessOf, type ClusterFlags, nodesOption, withAccess } from './options/access-flags.ts';
import {
  databaseNumber,
  integerWithin,
  outputOption,
  textParser,
  timeoutOption,
} from './options/arguments.ts';
import { EXIT_SIGNALS, statusAfter } from './serve/signals.ts';
import { jsonLine, textLines } from './watch/lines.ts';
import { Watcher } from './watch/watcher.ts';

const TIMEOUT_MS = 30_000;

interface WatchFlags extends ClusterFlags {
  readonly prefix?: string;
  readonly after?: string;
  readonly db?: number;
  readonly values: boolean;
  readonly count?: number;
  readonly output?: 'text' | 'jsonl';
}

const isCursor = (text: string): boolean => readCursor(text) !== null;
const cursor = textParser('a cursor such as 3f9c2a71:1042, or a revision', isCursor);

export function register(program: Command): void {
  const command = program
    .command('watch')
    .argument('[key]', 'the key to watch')
    .option('--prefix <prefix>', 'watch all keys that start with this; "" is every key')
    .option('--after <cursor>', 'begin after this cursor or revision (default: now)', cursor)
    .option('--db <number>', 'the database, 0 to 15 (default: 0)', databaseNumber)
    .option('--no-values', 'leave out the values')
    .option('--count <n>', 'exit after this many revisions', integerWithin(1, 1e15))
    .addOption(nodesOption())
    .addOption(timeoutOption(TIMEOUT_MS, 'how long to try while no node serves the watch'))
    .addOption(outputOption('text').choices(['text', 'jsonl']));
  withAccess(command).action(async (key: string | undefined, flags: WatchFlags) => {
    if ((key === undefined) === (flags.prefix === undefined)) {
      command.error('error: name either a key or --prefix', { exitCode: EXIT.USAGE });
    }
    exitOnClosedStdout();
    process.exitCode = await watch(key, flags);
  });
}

async function watch(key: string | undefined, flags: WatchFlags): Promise<number> {
  const { stdout } = process;
  const stop = new AbortController();
  const { signal } = stop;
  let left = flags.count ?? Number.POSITIVE_INFINITY;
  const print = async (changes: readonly Change[]): Promise<void> => {
    const shown = changes.slice(0, left);
    left -= shown.length;
    const hasRoom = stdout.write(
      shown.map(flags.output === 'jsonl' ? jsonLine : textLines).join(''),
    );
    if (left === 0) {
      follower.cursor = shown.at(-1)!.cursor;
      stop.abort(EXIT.OK);
    } else if (!hasRoom) await once(stdout, 'drain', { signal }).catch(() => {});
  };
  const follower: Watcher = new Watcher(
    { nodes: flags.nodes, access: await accessOf(flags), timeoutMs: flags.timeout },
    {
      name: Buffer.from(key ?? flags.prefix!),
      isPrefix: key === undefined,
      database: flags.db ?? 0,
      after: flags.after ?? null,
      hasValues: flags.values,
    },
    { signal, note, print },
  );
  const abort = (name: NodeJS.Signals): void => stop.abort(statusAfter(name));
  for (const name of EXIT_SIGNALS) process.once(name, abort);
  const end = await follower.run();
  for (const name of EXIT_SIGNALS) process.off(name, abort);
  const isLost = end?.code === 'COMPACTED' || end?.code === 'BAD_CURSOR';
  if (follower.cursor !== null && !isLost) note(`to go on from here: --after ${follower.cursor}`);
  return end === null ? signal.reason : printFailure(end);
}
