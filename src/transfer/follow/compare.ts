/**
 * Compares every key of a source with the cluster, while writers run.
 *
 * A key that looks different may only be on its way. So it is read again in rounds: in the source,
 * in the cluster once that has caught up, and in the source again. One match clears it. It differs
 * only if neither side has changed in any round.
 */
import { EXIT } from '../../base/exit.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import { DATABASES } from '../../core/types.ts';
import type { Progress } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';
import type { ClusterConnection } from '../connection.ts';
import { notesOn, TransferFailure } from '../failure.ts';
import { valuesOf } from '../pages.ts';
import { KeyReader } from '../reader.ts';
import { catchUp } from './cut-over.ts';
import { addDigests, type Digests, differenceOf, digestsOf } from './digests.ts';
import type { Fence } from './fence.ts';
import type { Origin, OriginKeys } from './origin.ts';

const ROUNDS = 6;
const SUSPECTS_MAX = 1000;

export interface Sides {
  readonly origin: Origin;
  readonly fence: Fence;
  readonly connection: ClusterConnection;
}

export class Comparison {
  keys = 0;
  differing = 0;
  /** Keys that never matched, but kept changing. */
  undecided = 0;
  readonly #sides: Sides;
  readonly #progress: Progress;
  readonly #timeoutMs: number;
  readonly #reader: KeyReader;
  readonly #suspects = new Set<string>();

  constructor(sides: Sides, progress: Progress, timeoutMs: number) {
    this.#sides = sides;
    this.#progress = progress;
    this.#timeoutMs = timeoutMs;
    this.#reader = readerOf(sides.connection, progress);
  }

  /** Prints each key that differs. */
  async run(): Promise<void> {
    const { origin, connection } = this.#sides;
    await this.#catchUp();
    for await (const source of origin.keys()) {
      for (let database = 0; database < DATABASES; database++) {
        connection.database = database;
        const total = source.databases.find(({ index }) => index === database)?.keys ?? 0;
        const held = Number(textOf(await this.#ask('DBSIZE')));
        if (total === 0 && held === 0) continue;
        await source.select(database);
        await this.#compareSource(source, total);
        await this.#findSurplus(source, held);
        await this.#settle(source);
      }
    }
  }

  /** It reads a batch from the source while it reads the one before from the cluster. */
  async #compareSource(source: OriginKeys, total: number): Promise<void> {
    const before = this.keys;
    const batches = source.reader.batches(latin1Bytes('*'));
    const next = async (): Promise<Digests | null> => {
      const { done, value } = await batches.next();
      if (done) return null;
      const digests: Digests = new Map();
      await addDigests(digests, source.reader, value);
      return digests;
    };
    for (let wanted = await next(); wanted !== null; ) {
      [wanted] = await Promise.all([next(), this.#check(wanted)]);
      if (this.#suspects.size >= SUSPECTS_MAX) await this.#settle(source);
      this.#progress.show('comparing', this.keys - before, total);
    }
  }

  async #check(wanted: Digests): Promise<void> {
    const got = await digestsOf(this.#reader, wanted.keys());
    for (const [key, digest] of wanted) {
      if (differenceOf(digest, got.get(key)) !== null) this.#suspects.add(key);
    }
    this.keys += wanted.size;
  }

  async #findSurplus(source: OriginKeys, total: number): Promise<void> {
    const pageAt = async (cursor: string) => {
      const { items } = await this.#ask('SCAN', cursor, 'COUNT', `${SUSPECTS_MAX}`);
      return { cursor: textOf(items[0]!)!, keys: valuesOf(items[1]!) };
    };
    let [page, seen] = [await pageAt('0'), 0];
    for (let isLast = false; !isLast; ) {
      isLast = page.cursor === '0';
      const { keys, cursor } = page;
      const [missing, next] = await Promise.all([
        source.missing(keys),
        isLast ? page : pageAt(cursor),
      ]);
      for (const key of missing) this.#suspects.add(latin1(key));
      if (this.#suspects.size >= SUSPECTS_MAX) await this.#settle(source);
      [page, seen] = [next, seen + keys.length];
      this.#progress.show('looking for keys that only the cluster has', seen, total);
    }
  }

  async #settle({ reader }: OriginKeys): Promise<void> {
    const suspects = this.#suspects;
    if (suspects.size === 0) return;
    const changing = new Set<string>();
    let wanted = await digestsOf(reader, suspects);
    let got: Digests | null = null;
    for (let round = 0; round < ROUNDS && suspects.size > 0; round++) {
      await this.#catchUp();
      const [wantedBefore, gotBefore] = [wanted, got];
      got = await digestsOf(this.#reader, suspects);
      wanted = await digestsOf(reader, suspects);
      for (const key of suspects) {
        const isSame = (one: Digests, other: Digests): boolean =>
          differenceOf(one.get(key), other.get(key)) === null;
        if (isSame(wantedBefore, got) || isSame(wanted, got)) suspects.delete(key);
        else if (!isSame(wantedBefore, wanted) || !isSame(gotBefore ?? got, got)) changing.add(key);
      }
    }
    for (const key of suspects) {
      if (changing.has(key)) this.undecided++;
      else this.#report(key, differenceOf(wanted.get(key), got!.get(key))!);
    }
    suspects.clear();
  }

  #report(key: string, difference: string): void {
    const { database } = this.#sides.connection;
    const place = database === 0 ? [] : [`database ${database}`];
    this.differing++;
    this.#progress.print([printable(latin1Bytes(key)), difference, ...place].join('\t'));
  }

  #catchUp(): Promise<unknown> {
    return catchUp(this.#sides, this.#timeoutMs, 'cannot compare');
  }

  async #ask(...words: string[]): Promise<RespReply> {
    const [reply] = await this.#sides.connection.send([words]);
    if (reply!.kind === '-') throw refusalOf(words[0]!, reply!);
    return reply!;
  }
}

export function readerOf(connection: ClusterConnection, progress: Progress): KeyReader {
  const note = notesOn(progress);
  return new KeyReader(
    { send: (commands) => connection.send(commands), refusalOf },
    {
      tells: { remaining: false, exact: true },
      whyNoCollections: async () => null,
      note: (text) => note(text, text),
    },
  );
}

export const refusalOf = (command: string, reply: RespReply): TransferFailure =>
  new TransferFailure(EXIT.ERROR, `the cluster refused ${command}: ${textOf(reply)}`);
