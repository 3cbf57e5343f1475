/**
 * Compares every key of a source with the cluster, while writers run.
 *
 * A key that looks different may only be on its way. So it is read again in rounds: in the source,
 * in the cluster once that has caught up, and in the source again. One match clears it. It differs
 * only if neither side has changed in any round.
 */

import { assert } from '../../base/assert.ts';
import { codeOf } from '../../client/refusals.ts';
import { typeName } from '../../core/apply/data-types.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import type { SourcePart } from '../../core/features/gap.ts';
import type {
  Holding,
  ListedComparison,
  PagedComparison,
  Stamps,
  StampsPage,
} from '../../core/features/holding.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { DATABASES, KEY_BYTES_MAX } from '../../core/types.ts';
import type { Progress } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';
import type { Account } from '../account.ts';
import type { ClusterConnection } from '../connection.ts';
import { notesOn } from '../failure.ts';
import { isUnknownCommand } from '../field-times.ts';
import { type Carriers, carriersIn, leftOutText } from '../holdings.ts';
import { KeyReader } from '../reader.ts';
import { demandSameCounts } from '../safety/second-check.ts';
import { converse, serverOf } from '../talk.ts';
import { catchUp } from './cut-over.ts';
import { addDigests, type Digest, type Digests, differenceOf, digestsOf } from './digests.ts';
import type { Fence } from './fence.ts';
import { isModuleType, SKIP_ADVICE } from './module-data.ts';
import type { Origin, OriginKeys } from './origin.ts';
import { demand, keysOf, refusalOf } from './scan.ts';
import {
  type Ask,
  areComplete,
  askingThrough,
  differencesOf,
  settingsIn,
  settingsNotes,
} from './settings.ts';

const ROUNDS = 6;
const SUSPECTS_MAX = 1000;
const UNDECIDED_MAX = 100_000;
const LONG_KEY_BYTES_SHOWN = 60;

export interface Sides {
  readonly origin: Origin;
  readonly fence: Fence;
  readonly connection: ClusterConnection;
}

type Read = (keys: Iterable<string>) => Promise<Digests>;

/** One database, or another part of a cluster whose items have names. */
interface Space {
  /** The name that is printed beside a differing key, or null for database 0. */
  readonly name: string | null;
  readonly part: SourcePart;
  readonly inSource: Read;
  readonly inCluster: Read;
}

export class Comparison {
  keys = 0;
  differing = 0;
  /** The same number for each part of the source. */
  readonly differingParts = new Map<SourcePart, number>();
  /** The number of keys that never matched, but kept changing. */
  undecided = 0;
  /** The number of keys of modules, which the move leaves out. They are not among `keys`. */
  skipped = 0;
  readonly #sides: Sides;
  readonly #account: Account;
  readonly #note: ReturnType<typeof notesOn>;
  readonly #timeoutMs: number;
  readonly #reader: KeyReader;
  readonly #suspects = new Set<string>();
  /** The keys that are undecided, and those to which the present run is limited, by the name of their space. */
  #undecided = new Map<string | null, string[]>();
  #only: ReadonlyMap<string | null, readonly string[]> | null = null;

  constructor(sides: Sides, account: Account, timeoutMs: number) {
    this.#sides = sides;
    this.#account = account;
    this.#note = notesOn(account.progress);
    this.#timeoutMs = timeoutMs;
    this.#reader = readerOf(sides.connection, account.progress);
  }

  /** Prints each key that differs, and what it does not compare. Then it counts the keys. */
  async run(): Promise<void> {
    for (const text of await this.#compareAll(true)) this.#account.progress.say(text);
    if (this.differing > 0) return;
    await demandSameCounts(
      { ...this.#sides, catchUp: () => this.#catchUp() },
      this.#account.progress,
    );
  }

  /** Only prints each key that differs. A second call compares just the keys that the first left undecided. */
  async runOnContents(): Promise<void> {
    this.#only = this.undecided > 0 && this.undecided <= UNDECIDED_MAX ? this.#undecided : null;
    [this.#undecided, this.undecided] = [new Map(), 0];
    await this.#compareAll(false);
  }

  /** Returns the notes on what it has left out. */
  async #compareAll(withSettings: boolean): Promise<Set<string>> {
    await this.#catchUp();
    const notes = new Set<string>();
    for await (const source of this.#sides.origin.keys()) {
      const carriers = this.#carriersFor(source, withSettings);
      for (const compare of carriersIn(carriers)) {
        await compare();
        assert(this.#suspects.size === 0, 'internal', 'a comparison has left a suspect unsettled');
      }
      notes.add(leftOutText('the comparison', carriers));
    }
    return notes;
  }

  /** A standby's users take effect only later. */
  #carriersFor(source: OriginKeys, withSettings: boolean): Carriers<() => Promise<void>> {
    const { cluster } = source;
    return {
      settings: cluster && withSettings ? () => this.#compareSettings(cluster) : 'left-out',
      users: 'left-out',
      holding: (part) => {
        const { comparison } = part;
        if (!cluster || comparison === null) return 'left-out';
        return comparison.form === 'listed'
          ? () => this.#compareListed(part, comparison, cluster)
          : () => this.#comparePaged(part, comparison, cluster);
      },
      keys: () => this.#compareKeys(source),
      leases: 'with-keys',
    };
  }

  /** Operators may want other settings, so these do not count as differences. */
  async #compareSettings(source: ClusterConnection): Promise<void> {
    const { fence } = this.#sides;
    const wanted = await settingsIn(askingInTurn(source));
    const notes = areComplete(wanted)
      ? settingsNotes(differencesOf(wanted, await settingsIn(askingThrough(fence))), fence)
      : ['note: settings are not compared; that needs the right `admin`'];
    for (const note of notes) this.#account.progress.say(note);
  }

  /** Compares a holding with few items. The cluster may have items of its own. */
  async #compareListed(
    part: Holding,
    comparison: ListedComparison,
    source: ClusterConnection,
  ): Promise<void> {
    const { name } = part;
    const list = (cluster: ClusterConnection) => converse(comparison.list(serverOf(cluster)));
    const { connection } = this.#sides;
    const [wanted, held] = [await list(source), await list(connection)];
    if (wanted === null || held === null) {
      return this.#account.progress.say(
        `note: ${name} are not compared; a cluster refused to list them`,
      );
    }
    const own = [...held.keys()].filter((item) => !wanted.has(item));
    if (own.length > 0) {
      const items = own.map((item) => printable(latin1Bytes(item))).join(', ');
      this.#account.progress.say(`note: the cluster has ${name} that the source lacks: ${items}`);
    }
    for (const item of wanted.keys()) {
      if (wanted.get(item) !== held.get(item)) this.#suspects.add(item);
    }
    await this.#settle({
      name,
      part,
      inSource: async () => digestsIn((await list(source)) ?? wanted),
      inCluster: async () => digestsIn((await list(connection)) ?? held),
    });
  }

  async #compareKeys(source: OriginKeys): Promise<void> {
    const { connection } = this.#sides;
    for (let database = 0; database < DATABASES; database++) {
      connection.database = database;
      const total = source.databases.find(({ index }) => index === database)?.keys ?? 0;
      const held = Number(textOf((await demand(connection, [['DBSIZE']]))[0]!));
      if (total === 0 && held === 0) continue;
      const space = await this.#select(source, database);
      if (await this.#settleOnly(space)) continue;
      await this.#compare(space, batchesOf(source.reader), total);
      await this.#findSurplus(space, source, held);
      await this.#settle(space);
    }
  }

  async #select(source: OriginKeys, database: number): Promise<Space> {
    this.#sides.connection.database = database;
    await source.select(database);
    return {
      name: database === 0 ? null : `database ${database}`,
      part: 'keys',
      inSource: async (keys) => {
        const digests = await digestsOf(source.reader, keys);
        return new Map([...digests].filter(([, digest]) => !this.#skips(digest)));
      },
      inCluster: (keys) => digestsOf(this.#reader, keys),
    };
  }

  /** Compares the source's keys with the cluster. The next batch is read from the source meanwhile. */
  async #compare(space: Space, batches: AsyncGenerator<Digests>, total: number): Promise<void> {
    const before = this.keys;
    for (let batch = await batches.next(); !batch.done;) {
      const wanted = batch.value;
      const [next, got] = await Promise.all([batches.next(), space.inCluster(wanted.keys())]);
      for (const [key, digest] of wanted) {
        if (this.#skips(digest)) {
          this.#listSkipped(key, digest, space.name);
          if (got.has(key)) this.#suspects.add(key);
          continue;
        }
        this.keys++;
        if (key.length > KEY_BYTES_MAX) {
          this.#report(`${key.slice(0, LONG_KEY_BYTES_SHOWN)}...`, 'key over 64 KiB', space);
        } else if (differenceOf(digest, got.get(key)) !== null) this.#suspects.add(key);
      }
      if (this.#suspects.size >= SUSPECTS_MAX) await this.#settle(space);
      this.#account.progress.show('comparing', this.keys - before, total);
      batch = next;
    }
  }

  async #findSurplus(space: Space, source: OriginKeys, total: number): Promise<void> {
    const pages = keysOf(this.#sides.connection, 'all');
    for (let page = await pages.next(), seen = 0; !page.done;) {
      const keys = page.value;
      const [next, missing] = await Promise.all([pages.next(), source.reader.missing(keys)]);
      for (const key of missing) this.#suspects.add(latin1(key));
      if (this.#suspects.size >= SUSPECTS_MAX) await this.#settle(space);
      [page, seen] = [next, seen + keys.length];
      this.#account.progress.show('looking for keys that only the cluster has', seen, total);
    }
  }

  async #comparePaged(
    part: Holding,
    comparison: PagedComparison,
    source: ClusterConnection,
  ): Promise<void> {
    const { name } = part;
    const { connection } = this.#sides;
    const [probe] = await source.send([comparison.probe]);
    if (isUnknownCommand(probe!)) return;
    if (codeOf(probe!) === 'FORBIDDEN') {
      return this.#account.progress.say(
        `note: ${name} are not compared; that needs the right \`admin\``,
      );
    }
    const reading = (cluster: ClusterConnection) => async (keys: Iterable<string>) =>
      digestsIn(await converse(comparison.stampsOf(serverOf(cluster), [...keys])));
    const space = {
      name: comparison.space,
      part,
      inSource: reading(source),
      inCluster: reading(connection),
    };
    if (await this.#settleOnly(space)) return;
    await this.#compare(space, pagesOf(comparison, source), 0);
    for await (const held of pagesOf(comparison, connection)) {
      const wanted = await space.inSource(held.keys());
      for (const key of held.keys()) if (!wanted.has(key)) this.#suspects.add(key);
      if (this.#suspects.size >= SUSPECTS_MAX) await this.#settle(space);
    }
    await this.#settle(space);
  }

  /** Returns false if the run is not limited to some keys. */
  async #settleOnly(space: Space): Promise<boolean> {
    for (const key of this.#only?.get(space.name) ?? []) this.#suspects.add(key);
    await this.#settle(space);
    return this.#only !== null;
  }

  async #settle(space: Space): Promise<void> {
    const { name, inSource, inCluster } = space;
    const suspects = this.#suspects;
    if (suspects.size === 0) return;
    const changing = new Set<string>();
    let wanted = await inSource(suspects);
    let got: Digests | null = null;
    for (let round = 0; round < ROUNDS && suspects.size > 0; round++) {
      await this.#catchUp();
      const [wantedBefore, gotBefore] = [wanted, got];
      got = await inCluster(suspects);
      wanted = await inSource(suspects);
      for (const key of suspects) {
        const isSame = (one: Digests, other: Digests): boolean =>
          differenceOf(one.get(key), other.get(key)) === null;
        const isEqual = isSame(wantedBefore, got) || isSame(wanted, got);
        if (isEqual || this.#mayHaveLeftLease(wanted.get(key), got.get(key))) suspects.delete(key);
        else if (!isSame(wantedBefore, wanted) || !isSame(gotBefore ?? got, got)) changing.add(key);
      }
    }
    const undecided = this.#undecided.getOrInsert(name, []);
    for (const key of suspects) {
      if (!changing.has(key))
        this.#report(key, differenceOf(wanted.get(key), got!.get(key))!, space);
      else if (++this.undecided <= UNDECIDED_MAX) undecided.push(key);
      const type = this.#sides.origin.skipsModuleData === false ? wanted.get(key)?.type : undefined;
      if (type !== undefined && isModuleType(type))
        this.#note(SKIP_ADVICE, `Redis has keys of modules. ${SKIP_ADVICE}`);
    }
    suspects.clear();
  }

  /** A key gets an expiry of its own if its lease lies in another group. The operator may have accepted that. */
  #mayHaveLeftLease(wanted: Digest | undefined, got: Digest | undefined): boolean {
    if (!this.#account.allows('leased keys') || !got?.expiry) return false;
    const isEarlier = got.expiry.leftMs < (wanted?.expiry?.leftMs ?? Infinity);
    return isEarlier && differenceOf(wanted, got) === 'another expiry';
  }

  #skips({ type }: Digest): boolean {
    return this.#sides.origin.skipsModuleData === true && isModuleType(type);
  }

  #listSkipped(key: string, { type }: Digest, place: string | null): void {
    const [name, kind] = [key, typeName(type)].map((it) => printable(latin1Bytes(it)));
    this.skipped++;
    this.#account.progress.print(
      [name, `left out: ${kind}`, ...(place === null ? [] : [place])].join('\t'),
    );
  }

  #report(key: string, difference: string, { name: place, part }: Space): void {
    const cells = [printable(latin1Bytes(key)), difference, ...(place === null ? [] : [place])];
    this.differing++;
    this.differingParts.set(part, (this.differingParts.get(part) ?? 0) + 1);
    this.#account.progress.print(cells.join('\t'));
  }

  #catchUp(): Promise<unknown> {
    return catchUp(this.#sides, this.#timeoutMs, 'cannot compare');
  }
}

export async function* batchesOf(reader: KeyReader): AsyncGenerator<Digests> {
  for await (const batch of reader.batches(latin1Bytes('*'))) {
    const digests: Digests = new Map();
    await addDigests(digests, reader, batch);
    yield digests;
  }
}

async function* pagesOf(
  { page }: PagedComparison,
  cluster: ClusterConnection,
): AsyncGenerator<Digests> {
  for (let from: Uint8Array | null = new Uint8Array(0); from !== null;) {
    const { stamps, next }: StampsPage = await converse(page(serverOf(cluster), from));
    from = next;
    yield digestsIn(stamps);
  }
}

const digestsIn = (stamps: Stamps): Digests =>
  new Map([...stamps].map(([key, value]) => [key, { type: 'listed', value, expiry: null }]));

export function readerOf(connection: ClusterConnection, progress: Progress): KeyReader {
  const note = notesOn(progress);
  return new KeyReader(
    { send: (commands) => connection.send(commands), refusalOf },
    {
      tells: { remaining: false, exact: true },
      isForComparison: true,
      note: (text) => note(text, text),
    },
  );
}

/** A connection takes one request at a time. */
function askingInTurn(connection: ClusterConnection): Ask {
  let latest: Promise<unknown> = Promise.resolve();
  return async (words) => {
    const replies = latest.then(() => connection.send([words]));
    latest = replies;
    return (await replies).find(({ kind }) => kind !== '-') ?? null;
  };
}
