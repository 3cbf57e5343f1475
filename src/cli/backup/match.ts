/**
 * Restores the keys that match a pattern into a cluster that serves. It deletes nothing.
 *
 * Each key appears at once, and without `overwrite` only if it is still missing then. A collection
 * that needs several requests is built under another name, which expires if this command is killed.
 */
import { randomBytes } from 'node:crypto';
import { Glob } from '../../base/glob.ts';
import type { Collection } from '../../core/commands/collection.ts';
import { KEY_BYTES_MAX } from '../../core/types.ts';
import { printable } from '../client/quoting.ts';
import {
  buildingCommands,
  commandsOf,
  isSameReply,
  probesOf,
  sizeOf,
  type Words,
} from './commands.ts';
import { type Item, itemsOf, type KeyFilter } from './contents.ts';
import { BackupError, expecting } from './failure.ts';
import type { Progress } from './progress.ts';
import { replicaAt } from './replica.ts';
import { type Target, Window } from './target.ts';
import type { Plan } from './timeline.ts';

const REQUEST_BYTES = 256 * 1024;
/** Each key counts at least KEY_WEIGHT of these, so that a running cluster is not flooded. */
const BYTES_AT_ONCE = 4 * 1024 * 1024;
const KEY_WEIGHT = 16 * 1024;
const STAGING_MS = 600_000;

export type Verdict = 'restored' | 'overwritten' | 'equal' | 'conflict' | 'expired';
export type MatchReport = Record<Verdict, number>;

export interface MatchJob {
  readonly plan: Plan;
  readonly target: Target;
  readonly progress: Progress;
  readonly pattern: Uint8Array;
  /** Null: all. */
  readonly database: number | null;
  readonly overwrites: boolean;
  readonly isDryRun: boolean;
}

export async function restoreMatching(job: MatchJob): Promise<MatchReport> {
  const { plan, progress, database, isDryRun } = job;
  const glob = new Glob(job.pattern);
  const wants: KeyFilter = (own, ...key) => (database ?? own) === own && glob.matches(...key);
  const report = { restored: 0, overwritten: 0, equal: 0, conflict: 0, expired: 0 };
  const window = new Window(BYTES_AT_ONCE);
  for (const group of plan.groups) {
    const { state } = await replicaAt(plan.archive, group, progress);
    let [done, total] = [0, 0];
    for (const _ of itemsOf(state, group.time, wants)) total++;
    for (const item of itemsOf(state, group.time, wants)) {
      await window.add(Math.max(KEY_WEIGHT, item.bytes), async () => {
        const verdict = await restoreItem(job, item);
        const isChange = verdict === 'restored' || verdict === 'overwritten';
        report[verdict]++;
        if (verdict === 'conflict' || (isDryRun && isChange)) {
          const word = { conflict: 'conflict', restored: 'restore', overwritten: 'overwrite' }[
            verdict
          ];
          progress.print(`${word}\t${item.database}\t${printable(item.key)}`);
        }
        progress.show('restoring the keys', ++done, total);
      });
    }
    await window.drain();
  }
  return report;
}

async function restoreItem(job: MatchJob, item: Item): Promise<Verdict> {
  const { target, overwrites, isDryRun } = job;
  if (item.expiresAt !== null && item.expiresAt <= Date.now()) return 'expired';
  const found = await compare(target, item);
  if (found === 'equal') return found;
  if (found === 'other' && !overwrites) return 'conflict';
  if (!isDryRun && !(await write(job, item))) return 'conflict';
  return found === 'other' ? 'overwritten' : 'restored';
}

async function compare(target: Target, item: Item): Promise<'missing' | 'equal' | 'other'> {
  const { database, key, value, expiresAt } = item;
  const [type, at] = (await target.write(database, [
    ['TYPE', key],
    ['PEXPIRETIME', key],
  ]))!;
  if (type === 'none') return 'missing';
  const ownType = value instanceof Uint8Array ? 'string' : value.type.name;
  if (type !== ownType || at !== BigInt(expiresAt ?? -1)) return 'other';
  for (const { words, reply, part = (it: unknown) => it } of probesOf(item)) {
    const answer = await target.ask(database, [words]).catch(expecting('TRANSACTION_TOO_LARGE'));
    if (answer instanceof BackupError || !isSameReply(part(answer![0]), reply)) return 'other';
  }
  return 'equal';
}

/** False: a client has created the key meanwhile. */
async function write(job: MatchJob, item: Item): Promise<boolean> {
  const { database, key, value } = item;
  if (!(value instanceof Uint8Array) && item.bytes > REQUEST_BYTES) return stage(job, item, value);
  const commands = [...(value instanceof Uint8Array ? [] : [['DEL', key]]), ...commandsOf(item)];
  const conditions = job.overwrites ? [] : [{ key, revision: 0 }];
  return (await job.target.write(database, commands, conditions)) !== null;
}

async function stage({ target, overwrites }: MatchJob, item: Item, value: Collection) {
  const { database, key, expiresAt } = item;
  const name = await stagingName(target, item);
  const keep = ['PEXPIRE', name, STAGING_MS];
  const vanished = () =>
    new BackupError('RESTORE_FAILED', `a client removed ${printable(name)} while it was built`);
  let isBegun = false;
  for (const commands of batchesOf(buildingCommands(value, name))) {
    const [existed] = (await target.write(database, [keep, ...commands, keep]))!;
    if (isBegun && existed === 0n) throw vanished();
    isBegun = true;
  }
  const expiry = expiresAt === null ? ['PERSIST', name] : ['PEXPIREAT', name, expiresAt];
  const ending = [expiry, [overwrites ? 'RENAME' : 'RENAMENX', name, key], ['DEL', name]];
  const [existed, renamed] = (await target.ask(database, ending))!;
  if (existed === 0n) throw vanished();
  return renamed !== 0n;
}

/** It starts with the key, so rights on a prefix cover it. It must be in the key's group. */
async function stagingName(target: Target, { database, key }: Item): Promise<Buffer> {
  for (;;) {
    const suffix = Buffer.from(`:kv-restore-${randomBytes(8).toString('hex')}`);
    const name = Buffer.concat([key.subarray(0, KEY_BYTES_MAX - suffix.length), suffix]);
    const both = [
      ['TYPE', key],
      ['TYPE', name],
    ];
    if (Array.isArray(await target.ask(database, both).catch(expecting('CROSSSLOT')))) return name;
  }
}

function* batchesOf(commands: Iterable<Words>): Generator<Words[]> {
  let batch: Words[] = [];
  let bytes = 0;
  for (const words of commands) {
    if (batch.length > 0 && bytes + sizeOf(words) > REQUEST_BYTES) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(words);
    bytes += sizeOf(words);
  }
  yield batch;
}
