/**
 * Keeps a benchmark away from its users' data.
 *
 * 1. Each run has keys of its own, whose prefix has a random id.
 * 2. It starts only if it may remove them, and if they fit beside the other keys. Otherwise a cache
 *    would evict for them, and a store without eviction would refuse its programs' writes.
 * 3. It removes them at its end. If it is killed, a shell that outlives it starts `kv` to do that.
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { isSea } from 'node:sea';
import { setTimeout as sleep } from 'node:timers/promises';
import { isErrorCode } from '../../base/errors.ts';
import { ANONYMOUS, CommandError } from '../../client/access.ts';
import { readRefusal } from '../../client/refusals.ts';
import { RespCaller } from '../../client/resp-caller.ts';
import { type RespReply, textOf, type Word } from '../../core/protocol/resp/client.ts';
import { DIGITS } from './keys.ts';
import type { Plan } from './plan.ts';

export const RUN_ID = /^[0-9a-f]{12}$/;
export const newRunId = (): string => randomBytes(6).toString('hex');
/** It starts with `key:`, so that rights and spread prefixes can name the keys of all runs. */
export const prefixOfRun = (id: string): string => `key:bench-${id}:`;

const PAGE_KEYS = '10000';
/** What the quota counts for a key besides its name and its value. */
const KEY_OVERHEAD_BYTES = 64;
/** An empty cluster counts its users and settings. More than this may be etcd's keys. */
const OWN_RECORDS_BYTES_MAX = 64 * 1024;
/** Eviction begins below the limit, and other clients need room too. */
const USABLE_SHARE = 0.8;
/** A node may still run the requests that it has read from a connection that has closed. */
const SETTLE_MS = 1000;
/** If its input ends without a line, the benchmark has died. */
const WATCHDOG = 'read -r _ || exec "$@"';

export class OwnKeys {
  readonly #plan: Plan;
  readonly #prefix: string;
  readonly #caller: RespCaller;
  /** A cluster that has never answered is not waited for. */
  #hasAnswered = false;

  constructor(plan: Plan, prefix: string) {
    this.#plan = plan;
    this.#prefix = prefix;
    this.#caller = new RespCaller(plan.addresses, plan.access ?? ANONYMOUS, plan.timeoutMs);
  }

  /** Throws CommandError unless the user may list and delete the keys. */
  async checkRights(): Promise<void> {
    await this.#call(['SCAN', '0', 'MATCH', `${this.#prefix}*`, 'COUNT', '1']);
    await this.#call(['DEL', this.#prefix]);
  }

  /** Throws CommandError if this many keys would crowd out other data. */
  async checkRoom(keys: number): Promise<void> {
    const info = textOf(await this.#call(['INFO']))!;
    const field = (name: string) => Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(info)?.[1] ?? 0);
    const [used, quota] = [field('used_memory'), field('apex_quota')];
    const limit = Math.min(...[field('maxmemory'), quota].filter((bytes) => bytes > 0));
    const bytes =
      keys * (this.#prefix.length + DIGITS + this.#plan.valueBytes + KEY_OVERHEAD_BYTES);
    // With several groups, all the keys may go to the fullest one, as they do to a home group.
    const groups = field('apex_data_groups') || 1;
    const fullest = field('apex_largest_group') || used;
    const room = Math.max(0, Math.floor((USABLE_SHARE * limit) / groups - fullest));
    const isEmpty = !/^db\d+:/m.test(info) && used < OWN_RECORDS_BYTES_MAX;
    if (isEmpty || bytes <= room) return;
    throw new CommandError(
      'BAD_FLAG',
      `the benchmark may store ${bytes} bytes, and only ${room} are sure to fit beside the other keys. More could evict those, or make their writes fail. Lower --keys or --value-bytes, or add --force`,
    );
  }

  /** Removes the keys, until a whole scan finds none. Throws CommandError. */
  async remove(mayBeInFlight: boolean): Promise<void> {
    do {
      if (mayBeInFlight) await sleep(SETTLE_MS);
    } while ((await this.#removeListed()) > 0);
  }

  close(): void {
    this.#caller.close();
  }

  async #removeListed(): Promise<number> {
    let [cursor, count] = ['0', 0];
    do {
      const page = await this.#call([
        'SCAN',
        cursor,
        'MATCH',
        `${this.#prefix}*`,
        'COUNT',
        PAGE_KEYS,
      ]);
      const [next, listed] = page.items;
      const keys = listed!.items.map(({ value }) => value!);
      if (keys.length > 0) await this.#call(['DEL', ...keys]);
      cursor = textOf(next!)!;
      count += keys.length;
    } while (cursor !== '0');
    return count;
  }

  async #call(words: readonly Word[]): Promise<RespReply> {
    const rules = { isRepeatable: true, retryForMs: this.#hasAnswered ? this.#plan.timeoutMs : 0 };
    const [reply] = await this.#caller.call([words], rules);
    this.#hasAnswered = true;
    if (reply!.kind !== '-') return reply!;
    const { code, detail } = readRefusal(textOf(reply!)!);
    const cause = `kv bench needs ${words[0]} to look after its keys ${this.#prefix}*: ${detail}`;
    throw new CommandError(isErrorCode(code) ? code : 'UNAVAILABLE', cause);
  }
}

/** Starts the shell of rule 3, and returns the function that ends it. */
export function watchRun(id: string): () => void {
  const self = isSea() ? [] : [...process.execArgv, process.argv[1]!];
  const args = process.argv.slice(2).filter((arg) => arg !== '--');
  const command = [process.execPath, ...self, ...args, '--remove-run', id];
  const shell = spawn('/bin/sh', ['-c', WATCHDOG, 'sh', ...command], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  // An image without a shell has no watchdog.
  shell.on('error', () => {}).stdin.on('error', () => {});
  return () => shell.stdin.end('\n');
}
