/**
 * The names of the keys that a tool has written into an open cluster, to ask for them at the end
 * (ADR 0073). A cluster that evicts acknowledges every write, and drops earlier keys to make room.
 *
 * The names go to a scratch file, page by page, so their number is not bounded by memory.
 */

import type { FileHandle } from 'node:fs/promises';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { countText } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';
import type { Account } from '../account.ts';
import type { ClusterConnection } from '../connection.ts';
import { openScratchFile } from '../files/scratch-file.ts';
import { hasExpiringFields, type Part } from '../parts.ts';
import { fieldOf, infoIn } from '../redis/survey.ts';
import { untilEvicted } from './room.ts';

const PAGE_BYTES = 1024 * 1024;
/** What a name counts beyond its bytes. It bounds the commands of a pipeline. */
const ROW_BYTES = 128;
/** A key that expires this soon may be gone already by the cluster's clock. */
const CLOCK_SLACK_MS = 5000;
const NAMES_AT_ONCE = 256;
const NAME_BYTES_SHOWN = 100;

/** `endsAt` is the earliest time at which the key may expire, in Unix milliseconds. */
type Row = [database: number, name: string, endsAt: number | null];

/**
 * Returns the earliest of `endsAt` and the fields' expiry times, because a hash may end with its
 * fields. Returns null if there is no such time.
 */
export function earliestEnd(endsAt: number | null, part: Part): number | null {
  if (!hasExpiringFields(part)) return endsAt;
  return part.expiresAt.reduce((least, ms) => earlierOf(least, ms), endsAt);
}

export const earlierOf = (left: number | null, right: number | null): number | null =>
  left === null || right === null ? (left ?? right) : Math.min(left, right);

/** A node counts only the evictions of its own replicas, so its count proves nothing of several groups. */
async function mayHaveEvicted(cluster: ClusterConnection): Promise<boolean> {
  const [reply] = await cluster.send([['INFO']]);
  const info = infoIn(reply!);
  if (info.get('maxmemory_policy') === 'noeviction') return false;
  if (info.get('evicted_keys') !== '0') return true;
  const [status] = await cluster.send([['FOLLOW', 'STATUS', '0']]);
  return fieldOf(status!, 'groups') !== '1';
}

/** Asks for many keys with each EXISTS, and returns the rows of those commands that did not count all. */
async function doubtfulAmong(rows: readonly Row[], cluster: ClusterConnection): Promise<Row[]> {
  const runs = [...Map.groupBy(rows, (_, at) => Math.floor(at / NAMES_AT_ONCE)).values()];
  const replies = await cluster.send(
    runs.map((run) => ['EXISTS', ...run.map((row) => latin1Bytes(row[1]))]),
  );
  return runs.filter((run, at) => textOf(replies[at]!) !== `${run.length}`).flat();
}

export class WrittenKeys {
  #count = 0;
  #rows: Row[] = [];
  #rowBytes = 0;
  /** The scratch file, once all full pages are stored in it. It is null until the first page is full. */
  #file: Promise<FileHandle> | null = null;
  readonly #pageLengths: number[] = [];
  /** Why the scratch file cannot be used. That ends the check, but not the tool's work. */
  #fault: string | null = null;

  /** Remembers a written key. Calls may overlap. */
  async add(database: number, key: Uint8Array, endsAt: number | null): Promise<void> {
    if (this.#fault !== null) return;
    this.#count++;
    this.#rows.push([database, latin1(key), endsAt]);
    this.#rowBytes += ROW_BYTES + key.length;
    if (this.#rowBytes < PAGE_BYTES) return;
    const page = Buffer.from(JSON.stringify(this.#rows.splice(0)), 'latin1');
    this.#rowBytes = 0;
    this.#pageLengths.push(page.length);
    this.#file = (this.#file ?? openScratchFile()).then((file) =>
      file.appendFile(page).then(
        () => file,
        (error) => file.close().then(() => Promise.reject(error)),
      ),
    );
    await this.#file.catch(({ message }) => {
      this.#fault = message;
    });
  }

  /** Reports a gap for the keys that are gone or cannot be checked, unless the cluster has evicted none. */
  async demandPresent(cluster: ClusterConnection, account: Account): Promise<void> {
    const report = async (cause: string, count: number | null): Promise<void> => {
      const remedy =
        'Unless a client has removed them, raise cache-size or maxmemory and repeat the command.';
      if (await mayHaveEvicted(cluster)) {
        const text = `${cause}. It may have evicted keys. ${remedy}`;
        account.miss({ part: 'keys', text, count });
      } else if (count !== null)
        account.progress.say(`note: ${cause}. It has evicted none, so clients have removed them`);
    };
    if (this.#fault !== null)
      return await report(`could not check the cluster without a file: ${this.#fault}`, null);
    await untilEvicted(cluster);
    let [asked, refused, gone, example] = [0, 0, 0, ''];
    for await (const page of this.#pages()) {
      for (const [database, all] of Map.groupBy(page, (row) => row[0])) {
        cluster.database = database;
        const rows = await doubtfulAmong(all, cluster);
        if (rows.length === 0) continue;
        const replies = await cluster.send(rows.map(([, name]) => ['EXISTS', latin1Bytes(name)]));
        const horizon = Date.now() + CLOCK_SLACK_MS;
        for (const [at, [, name, endsAt]] of rows.entries()) {
          if (replies[at]!.kind === '-') refused++;
          if (textOf(replies[at]!) !== '0' || (endsAt !== null && endsAt <= horizon)) continue;
          example ||= printable(latin1Bytes(name.slice(0, NAME_BYTES_SHOWN)));
          gone++;
        }
      }
      asked += page.length;
      account.progress.show('checking the written keys', asked, this.#count);
    }
    if (refused > 0)
      await report(`the cluster refused EXISTS for ${countText(refused, 'written key')}`, null);
    const cause = `the cluster no longer has ${gone} of the ${this.#count} written keys, such as ${example}`;
    if (gone > 0) await report(cause, gone);
  }

  async close(): Promise<void> {
    await (await this.#file?.catch(() => null))?.close();
  }

  async *#pages(): AsyncGenerator<Row[]> {
    const file = await this.#file;
    let position = 0;
    for (const length of this.#pageLengths) {
      const { buffer } = await file!.read(Buffer.allocUnsafe(length), 0, length, position);
      position += length;
      yield JSON.parse(buffer.toString('latin1'));
    }
    yield this.#rows;
  }
}
