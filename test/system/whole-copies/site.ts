/** A real cluster in this process, with a client. */

import { ANONYMOUS } from '../../../src/client/access.ts';
import { logicalBytes } from '../../../src/core/engine/totals.ts';
import { evictionOf } from '../../../src/core/features/eviction/public.ts';
import { followRecordOf } from '../../../src/core/features/follow/fence.ts';
import { heldElements } from '../../../src/core/features/redelivery/draft-pops.ts';
import { isFormed } from '../../../src/core/raft/configurations.ts';
import { DEFAULT_SETTINGS } from '../../../src/core/settings.ts';
import { marksIn } from '../../../src/core/switch-over/marks.ts';
import {
  bootCluster,
  closeCluster,
  type Member,
  until,
} from '../../../src/runtime/testing/cluster.ts';
import { Fence } from '../../../src/transfer/follow/fence.ts';
import { randomName } from '../../../src/transfer/switch-over/drive.ts';
import { Client, Refused } from './client.ts';
import { COLD_BYTES_MIN } from './edits.ts';

/**
 *   one      one group
 *   home     three groups, over which only the keys with SPREAD_PREFIXES are spread
 *   spread   three groups, over which all keys are spread
 */
export type Layout = 'one' | 'home' | 'spread';

const SPREAD_PREFIXES = 'cache: spread:';
/** A site has served for a while when its keys have stayed for so many rounds of writes. */
const STILL_ROUNDS = 3;
const PROBES = ['probe', ...Array.from({ length: 8 }, (_, n) => `spread:probe:${n}`)];

export interface SitePlan {
  readonly layout: Layout;
  readonly nodes: number;
  /** With null, the cluster has the default quota. */
  readonly quotaBytes: number | null;
  /** Whether a snapshot drops the whole log, so that an importer which was away has missed entries. */
  readonly dropsLog: boolean;
  /** Whether nearly all values lie on disk. */
  readonly isCold: boolean;
  /** Longer values are sent and stored in pieces. */
  readonly pieceThreshold: number;
}

export class Site {
  readonly layout: Layout;
  readonly client: Client;
  /** The nodes' addresses, as the tools take them. */
  readonly nodes: string;
  readonly #members: Member[];

  private constructor(layout: Layout, members: Member[]) {
    const ports = members.map(({ listeners }) => listeners.ports.port);
    this.layout = layout;
    this.client = new Client(ports[0]!);
    this.nodes = ports.map((port) => `127.0.0.1:${port}`).join();
    this.#members = members;
  }

  static async open(folder: string, plan: SitePlan) {
    const { layout, nodes, quotaBytes, dropsLog, isCold, pieceThreshold } = plan;
    const groupCount = layout === 'one' ? 1 : 4;
    const spreadPrefixes = layout === 'home' ? SPREAD_PREFIXES : '';
    const named = { ...DEFAULT_SETTINGS.named, spreadPrefixes, pieceThreshold };
    const settings = { ...DEFAULT_SETTINGS, groupCount, named, ...(quotaBytes && { quotaBytes }) };
    const members = await bootCluster(folder, nodes, {
      hasUsualPorts: true,
      daemon: () => ({ journal: null }),
      knobs: {
        settings,
        // The pop of a silent client stays held for as long as a seed runs.
        redeliverMs: 1e7,
        requestTimeoutMs: 60_000,
        expiredPerEntryMax: 8,
        // The nodes share this process, which may wait long for a core.
        electionTimeoutMs: nodes === 1 ? 500 : 2000,
        snapshotSliceBytes: 16 * 1024,
        ...(isCold && { storeMemoryBytesMax: 1, coldValueBytesMin: COLD_BYTES_MIN }),
        ...(dropsLog && { trailingEntries: 0 }),
      },
    });
    const serves = ({ daemon }: Member): boolean =>
      daemon.node.state.groups.filter(
        ({ raft, store }) =>
          isFormed(raft) && raft.leader !== null && store.appliedTerm === raft.currentTerm,
      ).length === groupCount;
    await until(() => members.every(serves));
    return new Site(layout, members);
  }

  get url(): string {
    return `apex://${this.nodes}`;
  }

  get groups(): number[] {
    return this.layout === 'one' ? [0] : [0, 1, 2, 3];
  }

  get #stores() {
    return this.#members.flatMap(({ daemon }) => daemon.node.state.groups.map((it) => it.store));
  }

  /** What the fullest group counts towards its quota. INFO learns that of other groups only later. */
  get fullestBytes(): number {
    return Math.max(...this.#stores.map(logicalBytes));
  }

  /** The number of values that lie only on disk. */
  get coldValues(): number {
    return this.#stores.reduce((sum, { slab }) => sum + slab.cold.stubs, 0);
  }

  /**
   * Writes and deletes keys in all groups, until the site has counted its cache and evicts no more.
   * Returns the refusal of a write, or null.
   */
  async serve(): Promise<Refused | null> {
    let refusal: Refused | null = null;
    let [evicted, still] = [-1, 0];
    await until(async () => {
      const replies = await this.client.offer(PROBES.flatMap((it) => [`SET ${it} 1`, `DEL ${it}`]));
      refusal ??= replies.find((it) => it instanceof Refused) ?? null;
      const now = await this.client.figure('stats', 'evicted_keys');
      const isCounting = this.#stores.some((it) => evictionOf(it)?.census.isAwaited);
      [evicted, still] = [now, now === evicted && !isCounting ? still + 1 : 0];
      return still === STILL_ROUNDS;
    });
    return refusal;
  }

  /** The groups copy a setting from the catalog a moment after its change. */
  async removeMaxmemory(): Promise<void> {
    await this.client.call('CONFIG SET maxmemory 0');
    await until(() => this.#stores.every(({ settings }) => settings!.named.maxmemory === 0));
  }

  /** Returns a test of whether a standby has all that this site has applied by now. */
  mark(): (standby: Site) => boolean {
    const tips = this.#stores.map((it) => [`${it.config.group}`, it.appliedIndex] as const);
    return (standby) =>
      standby.#stores.every((store) => {
        const marks = marksIn(followRecordOf(store).position);
        return tips.every(([group, index]) => (marks.get(group)?.offset ?? 0) >= index);
      });
  }

  /** What a standby has stored of its source's history. It changes with each step that the standby takes. */
  get positions(): string {
    return this.#stores
      .flatMap((store) => [...marksIn(followRecordOf(store).position).values()])
      .map(({ offset }) => offset)
      .join();
  }

  /** Ends the importer as another one would, which begins a new attempt in each group. */
  async lockOutImporter(): Promise<void> {
    const fence = await Fence.open(
      [{ host: '127.0.0.1', port: this.client.port }],
      60_000,
      ANONYMOUS,
    );
    await fence.begin(randomName()).finally(() => fence.close());
  }

  /** A standby that has opened puts the elements of its held pops back into their keys. */
  untilPopsReturned(): Promise<void> {
    return until(() => this.#stores.every((store) => heldElements(store) === 0));
  }

  async close(): Promise<void> {
    await closeCluster(this.#members.splice(0));
    this.client.close();
  }
}
