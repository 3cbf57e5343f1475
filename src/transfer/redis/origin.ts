/** Finds the masters behind a Redis URL, also after a failover, and asks them how far they are. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { ConnectionOptions } from 'node:tls';
import { EXIT } from '../../base/exit.ts';
import { sha1Hex } from '../../base/sha1.ts';
import { type Address, addressText } from '../../client/address.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import type { Mark, Tip } from '../../core/switch-over/marks.ts';
import { countText } from '../../terminal/progress.ts';
import type { Commands } from '../connection.ts';
import { isPassing, isRefused, TransferFailure, unlessPassing, unlessRefused } from '../failure.ts';
import type { Origin, OriginKeys } from '../follow/origin.ts';
import type { Counts } from '../safety/counts.ts';
import { countModuleKeys } from './module-keys.ts';
import { masterBySentinel } from './sentinel.ts';
import {
  CLUSTER_NODES,
  demandNoOpenSlot,
  MIGRATION_QUESTIONS,
  mastersIn,
  migrationAt,
  OPEN_SLOTS_UNCHECKED,
  SlotsMoving,
} from './slots.ts';
import { Source } from './source.ts';
import { databasesIn, fieldOf, type Info, infoIn } from './survey.ts';
import type { RedisUrl } from './url.ts';

/** How many replicas may lie between the URL and its master. */
const HOPS_MAX = 4;
/** A replica gets about a second to catch up with its master. */
const LOOKS = 10;
const LOOK_EVERY_MS = 100;

export interface RedisAccess {
  readonly url: RedisUrl;
  readonly tls: ConnectionOptions | null;
  readonly timeoutMs: number;
  /** The password to use if the URL has none. */
  readonly password: string;
  /** The password for a Sentinel whose password is not that of its master. */
  readonly sentinelPassword?: string;
  /** Whether the move leaves out the data of modules that a cluster cannot take. */
  readonly skipsModuleData?: boolean;
}

export interface Master {
  /**
   * The master's name in marks. In a Redis Cluster it is derived from the slots, so it outlasts a
   * failover, but not a move of slots.
   */
  readonly source: string;
  readonly address: Address;
  readonly isInCluster: boolean;
  /** Before Redis 7, the stream has times to live instead of absolute times. */
  readonly isOld: boolean;
  /** The server has Valkey's JSON module, which is named `json`. That of Redis is `ReJSON`. */
  readonly hasOtherJson: boolean;
}

type Traits = Pick<Master, 'isOld' | 'hasOtherJson'>;

/** Only the history of a Redis is named by 40 hexadecimal digits. */
export const isOfRedis = ({ history }: Mark): boolean => /^[\da-f]{40}$/.test(history);

const serverAt = (address: Address): string => `Redis at ${addressText(address)}`;

/** The result changes with each write. A save resets the count of changes. */
const writesIn = (info: Info): string =>
  `${info.get('rdb_last_save_time') ?? ''} ${info.get('rdb_changes_since_last_save') ?? ''}`;

interface Line {
  source: Source | null;
  /** A connection takes one pipeline at a time. */
  latest: Promise<unknown>;
}

export class RedisOrigin implements Origin {
  readonly name: string;
  readonly access: RedisAccess;
  readonly skipsModuleData: boolean;
  /** Where to ask for the masters, in this order. */
  #known: readonly Address[];
  /** What the server in the URL was when it first answered. */
  #role: 'sentinel' | 'replica' | 'master' | null = null;
  #isClosed = false;
  readonly #lines = new Map<string, Line>();
  readonly #note: (text: string) => void;
  #mayListNodes = true;
  /** By master: its numbers of modules' keys, and what its INFO said before they were counted. */
  readonly #moduleKeys = new Map<string, { state: string; counts: Counts }>();
  /** A question is dropped once a server has refused it. Its stream and its snapshot tell of a migration too. */
  readonly #questions = new Set(MIGRATION_QUESTIONS);

  constructor(access: RedisAccess, note: (text: string) => void = () => {}) {
    this.#note = note;
    this.name = serverAt(access.url.address);
    this.access = access;
    this.skipsModuleData = access.skipsModuleData === true;
    this.#known = [access.url.address];
  }

  /** Returns a new connection, which is not logged in yet. */
  connect(address: Address): Source {
    const { url, tls, timeoutMs } = this.access;
    return new Source({ ...url, address }, tls, timeoutMs);
  }

  /** Runs `use` with a connection that is logged in and kept. */
  using<Result>(address: Address, use: (source: Source) => Promise<Result>): Promise<Result> {
    const line = this.#lines.getOrInsert(addressText(address), {
      source: null,
      latest: Promise.resolve(),
    });
    const result = line.latest.then(async () => {
      // A question that outlives its attempt must not keep the process alive with a new connection.
      if (this.#isClosed) throw new TransferFailure(EXIT.UNAVAILABLE, 'the import has ended.');
      if (line.source === null) {
        line.source = this.connect(address);
        await line.source.logIn(this.access.password);
      }
      return await use(line.source);
    });
    line.latest = result.catch(() => {
      line.source?.close();
      line.source = null;
    });
    return result;
  }

  /**
   * The server that has the source's keys: the one in the URL, or the master of that Sentinel. A replica
   * counts only once it has all that its master has now, and its master is taken otherwise.
   */
  async entry(): Promise<Address> {
    const address = await this.#named();
    const asking = this.using(address, (it) => it.send([['INFO'], ['HELLO', '2']]));
    // A copy must also be protected if its source refuses this login, so that is no failure yet.
    const [reply, hello] = (await asking.catch(unlessRefused)) ?? [];
    if (reply === undefined) return address;
    const info = infoIn(reply);
    const role = info.get('role') ?? fieldOf(hello!, 'role') ?? 'master';
    if (role === 'master' || info.has('apex_quota')) return address;
    if (!info.has('role')) {
      if (this.#role === null)
        this.#note(`${serverAt(address)} is a replica, and may be out of date. It refused INFO`);
      this.#role ??= 'replica';
      return address;
    }
    return await this.#replicaOrMaster().catch((error) => {
      // The master may be out of this machine's reach.
      if (!isPassing(error) && !isRefused(error)) throw error;
      if (info.get('master_link_status') === 'up') return address;
      const cause = `${serverAt(address)} is a replica whose link to its master is down, so it may be out of date`;
      const remedy = 'If that master is gone for good, run REPLICAOF NO ONE on the replica.';
      throw new TransferFailure(EXIT.UNAVAILABLE, `${cause}, and ${error.message} ${remedy}`);
    });
  }

  async #replicaOrMaster(): Promise<Address> {
    const { address } = (await this.masters())[0]!;
    const offset = Number(infoIn(await this.#ask(address, ['INFO'])).get('master_repl_offset'));
    for (let look = 1; ; look++, await sleep(LOOK_EVERY_MS)) {
      const feeder = await this.feederOf(address, offset);
      if (feeder !== address || look === LOOKS) return feeder;
    }
  }

  async #named(): Promise<Address> {
    const mayBeSentinel = this.#role === null || this.#role === 'sentinel';
    const master = mayBeSentinel ? await masterBySentinel(this.access) : null;
    if (master !== null) this.#role = 'sentinel';
    return master ?? this.access.url.address;
  }

  get isReplica(): boolean {
    return this.#role === 'replica';
  }

  /**
   * The server to replicate `master` from. A replica in the URL spares its master the snapshot, if
   * it is in sync and has reached `offset`. Both count the same offsets.
   */
  async feederOf(master: Address, offset = 0): Promise<Address> {
    if (!this.isReplica) return master;
    const { address } = this.access.url;
    const infoAt = async (server: Address) => infoIn(await this.#ask(server, ['INFO']));
    const own = await infoAt(address).catch(unlessPassing);
    const isInSync =
      own?.get('master_link_status') === 'up' &&
      Number(own.get('master_repl_offset')) >= offset &&
      own.get('master_replid') === (await infoAt(master)).get('master_replid');
    return isInSync ? address : master;
  }

  /** Finds the current masters, in the order of their slots. */
  async masters(): Promise<Master[]> {
    let failure: unknown = null;
    for (const address of this.#known) {
      try {
        const isOfUrl = address === this.access.url.address;
        return await this.#mastersBy(isOfUrl ? await this.#named() : address, HOPS_MAX);
      } catch (error) {
        if (!isPassing(error)) throw error;
        failure ??= error;
      }
    }
    throw failure;
  }

  /**
   * Returns the end of each master's stream. Throws SlotsMoving during a resharding, because the
   * streams then delete keys that clients still reach. A master that is loading has no end yet.
   */
  async tips(): Promise<Tip[]> {
    const tipOf = async ({ source, address, isInCluster }: Master): Promise<Tip> => {
      if (isInCluster) await this.#mastersKnownTo(address);
      const info = infoIn(await this.#ask(address, ['INFO']));
      if (info.get('loading') === '1') {
        const message = `${serverAt(address)} is loading its data. Wait until it answers PING.`;
        throw new TransferFailure(EXIT.UNAVAILABLE, message);
      }
      const offset = Number(info.get('master_repl_offset'));
      return { source, history: info.get('master_replid')!, offset, writes: writesIn(info) };
    };
    return await Promise.all((await this.masters()).map(tipOf));
  }

  /** Throws SlotsMoving if a master that is not followed may have keys. */
  async settledMasters(): Promise<Master[]> {
    const masters = await this.masters();
    if (masters[0]!.isInCluster) await this.#demandNoStrayKeys(masters);
    return masters;
  }

  /** Counts the keys that the move takes. Throws as `settledMasters` does. */
  async counts(): Promise<Counts> {
    const counts = new Map<number, number>();
    for (const { address } of await this.settledMasters()) {
      const skipped = this.skipsModuleData ? await this.#moduleKeysAt(address) : null;
      for (const { index, keys } of databasesIn(await this.#ask(address, ['INFO', 'keyspace']))) {
        counts.set(index, keys - (skipped?.get(index) ?? 0) + (counts.get(index) ?? 0));
      }
    }
    return counts;
  }

  async *keys(): AsyncGenerator<OriginKeys> {
    for (const { address } of await this.masters()) {
      using server = await this.keysAt(address);
      yield server;
    }
  }

  /** Reads through a connection of its own. */
  async keysAt(address: Address): Promise<OriginKeys & Disposable> {
    const source = this.connect(address);
    try {
      const { first, others } = await source.open(this.access.password);
      return {
        databases: [first, ...others],
        reader: source.reader({ isForComparison: true }),
        select: (database) => source.select(database),
        [Symbol.dispose]: () => source.close(),
      };
    } catch (error) {
      source.close();
      throw error;
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const { source } of this.#lines.values()) source?.close();
  }

  async #ask(address: Address, words: Commands[number]): Promise<RespReply> {
    return (await this.using(address, (source) => source.ask([words])))[0]!;
  }

  /** Counting reads the type of every key, so it is repeated only after a change. */
  async #moduleKeysAt(address: Address): Promise<Counts> {
    const reply = await this.#ask(address, ['INFO']);
    const [info, databases] = [infoIn(reply), databasesIn(reply)];
    const state = JSON.stringify([info.get('master_replid'), writesIn(info), databases]);
    const known = this.#moduleKeys.get(addressText(address));
    if (known?.state === state) return known.counts;
    const [redis, counts] = [this.connect(address), new Map<number, number>()];
    try {
      await redis.logIn(this.access.password);
      for (const { index } of databases) counts.set(index, await countModuleKeys(redis, index));
    } finally {
      redis.close();
    }
    this.#moduleKeys.set(addressText(address), { state, counts });
    return counts;
  }

  async #demandNoMigration(address: Address): Promise<void> {
    for (const question of this.#questions) {
      const reply = (await this.using(address, (source) => source.send([question.words])))[0]!;
      if (reply.kind !== '-' && question.isMigrating(reply)) throw migrationAt(serverAt(address));
      if (reply.kind === '-' && /^NOPERM|unknown subcommand/i.test(textOf(reply)!))
        this.#questions.delete(question);
    }
  }

  async #mastersKnownTo(address: Address) {
    await this.#demandNoMigration(address);
    if (!this.#mayListNodes) return [];
    const reply = (await this.using(address, (source) => source.send([CLUSTER_NODES])))[0]!;
    // A user with the rights that earlier releases asked for can still move.
    if (reply.kind === '-' && textOf(reply)!.startsWith('NOPERM')) {
      if (this.#mayListNodes) this.#note(OPEN_SLOTS_UNCHECKED);
      this.#mayListNodes = false;
      return [];
    }
    const nodes = reply.kind === '-' ? await this.#ask(address, CLUSTER_NODES) : reply;
    demandNoOpenSlot(serverAt(address), nodes);
    return mastersIn(nodes, address);
  }

  async #demandNoStrayKeys(owners: readonly Master[]): Promise<void> {
    const listed = (await Promise.all(owners.map((it) => this.#mastersKnownTo(it.address)))).flat();
    const others = new Map(listed.map(({ id, address }) => [id, address]));
    for (const { id, isSelf } of listed) if (isSelf) others.delete(id);
    for (const address of others.values()) {
      const own = (await this.#mastersKnownTo(address)).find(({ isSelf }) => isSelf);
      // Just after a failover, the others may not know yet that this node is a replica.
      if (own === undefined) continue;
      if (own.hasSlots) {
        const cause = `the nodes of the Redis Cluster disagree about the slots of ${addressText(address)}.`;
        throw new TransferFailure(EXIT.UNAVAILABLE, cause);
      }
      const [held] = databasesIn(await this.#ask(address, ['INFO', 'keyspace']));
      if (held === undefined) continue;
      throw new SlotsMoving(`${serverAt(address)} has ${countText(held.keys, 'key')} and no slot`);
    }
  }

  async #mastersBy(address: Address, hops: number): Promise<Master[]> {
    const reply = await this.#ask(address, ['INFO']);
    const info = infoIn(reply);
    this.#role ??= info.get('role') === 'master' ? 'master' : 'replica';
    const isOld = Number.parseInt(info.get('redis_version') ?? '7', 10) < 7;
    const traits = { isOld, hasOtherJson: /^module:name=json,/m.test(textOf(reply)!) };
    if (info.get('cluster_enabled') === '1') return await this.#clusterMasters(address, traits);
    if (info.get('role') !== 'master') {
      const master = { host: info.get('master_host'), port: Number(info.get('master_port')) };
      if (hops > 0 && master.host) return await this.#mastersBy(master as Address, hops - 1);
      const message = `${serverAt(address)} is no master, and leads to none.`;
      throw new TransferFailure(EXIT.UNAVAILABLE, message);
    }
    const replicas = [...info].flatMap(([name, value]) => {
      const [, host, port] =
        (/^slave\d+$/.test(name) && /^ip=([^,]+),port=(\d+)/.exec(value)) || [];
      return Number(port) > 0 ? [{ host: host!, port: Number(port) }] : [];
    });
    this.#remember([address, ...replicas]);
    return [{ source: 'redis', address, isInCluster: false, ...traits }];
  }

  async #clusterMasters(asked: Address, traits: Traits): Promise<Master[]> {
    const numberOf = (reply: RespReply | undefined): number => Number(textOf(reply!));
    const ranges = (await this.#ask(asked, ['CLUSTER', 'SLOTS'])).items
      .map(({ items: [first, last, ...nodes] }) => ({
        first: numberOf(first),
        last: numberOf(last),
        nodes: nodes.map(({ items }) => ({
          host: textOf(items[0]!) || asked.host,
          port: numberOf(items[1]),
        })),
      }))
      .sort((left, right) => left.first - right.first);
    if (ranges.length === 0) {
      throw new TransferFailure(EXIT.UNAVAILABLE, 'no node of the Redis Cluster has slots.');
    }
    this.#remember([asked, ...ranges.flatMap(({ nodes }) => nodes)]);
    const byMaster = Map.groupBy(ranges, ({ nodes }) => addressText(nodes[0]!));
    return [...byMaster.values()].map((own) => {
      const slots = own.map(({ first, last }) => `${first}-${last}`).join();
      const source = sha1Hex(latin1Bytes(slots)).slice(0, 12);
      return { source, address: own[0]!.nodes[0]!, isInCluster: true, ...traits };
    });
  }

  #remember(addresses: readonly Address[]): void {
    const { address: own } = this.access.url;
    // A deposed master calls itself a master until a Sentinel reaches it.
    const all = this.#role === 'sentinel' ? [own, ...addresses] : [...addresses, own];
    this.#known = [...new Map(all.map((address) => [addressText(address), address])).values()];
  }
}
