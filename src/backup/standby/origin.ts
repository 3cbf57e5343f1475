/** A cluster that another one follows. Offsets are the indexes of its groups' logs. */

import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT } from '../../base/exit.ts';
import type { Address } from '../../client/address.ts';
import type { Verdict } from '../../core/lineage.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { isRejoining } from '../../core/switch-over/go-back.ts';
import {
  entryOf,
  type HistoryAnswer,
  marksToCheck,
  verdictsOn,
} from '../../core/switch-over/history.ts';
import type { Mark, Tip } from '../../core/switch-over/marks.ts';
import {
  followsOnly,
  type GroupStatus,
  isFollowing,
  isSealed,
  type Statuses,
} from '../../core/switch-over/status.ts';
import { DATABASES } from '../../core/types.ts';
import { countText, type Progress } from '../../terminal/progress.ts';
import { ClusterConnection } from '../../transfer/connection.ts';
import { TransferFailure } from '../../transfer/failure.ts';
import { readerOf } from '../../transfer/follow/compare.ts';
import { Fence } from '../../transfer/follow/fence.ts';
import type { Origin, OriginKeys } from '../../transfer/follow/origin.ts';
import { demand } from '../../transfer/follow/scan.ts';
import type { Counts } from '../../transfer/safety/counts.ts';
import type { Reached } from '../../transfer/safety/exposure.ts';
import { commandText, namesOf, type Reach } from '../../transfer/switch-over/advice.ts';
import { failureOf } from '../../transfer/switch-over/messages.ts';
import { BackupError, expecting } from '../failure.ts';
import type { ReadEntry } from '../manifest.ts';
import { Source } from '../source.ts';
import { throwOfSource } from './source-flags.ts';

const RETRY_MS = 100;

export interface ClusterAccess extends Reached {
  /** The addresses of the cluster's HTTP ports. `nodes` has those of its client ports. */
  readonly http: readonly Address[];
}

export class ClusterOrigin implements Origin {
  readonly name: string;
  readonly reach: Reach;
  readonly distanceText = (count: number): string => countText(count, 'entry', 'entries');
  readonly source: Source;
  readonly #cluster: ClusterAccess;
  readonly #progress: Progress;
  /** By `Mark.source`: the last question about a mark that has no answer yet. */
  readonly #asking = new Map<string, Promise<HistoryAnswer>>();

  private constructor(source: Source, cluster: ClusterAccess, progress: Progress) {
    ({ name: this.name, reach: this.reach } = namesOf(cluster));
    this.source = source;
    this.#cluster = cluster;
    this.#progress = progress;
  }

  static async open(cluster: ClusterAccess, progress: Progress): Promise<ClusterOrigin> {
    return new ClusterOrigin(
      await Source.open(cluster.http, cluster.access, 'standby', cluster.timeoutMs).catch(
        throwOfSource,
      ),
      cluster,
      progress,
    );
  }

  /** Opens a fence to the source. The caller closes the fence. */
  fence(): Promise<Fence> {
    const { nodes, timeoutMs, access, http } = this.#cluster;
    return Fence.open(nodes, timeoutMs, access, http).catch(throwOfSource);
  }

  /** A source that was formed again at the same address must not replace the standby's keys. */
  demandFollowedBy(target: Fence, statuses: Statuses): void {
    const wording = { source: this, target };
    if (statuses.some(isSealed)) throw failureOf({ reason: 'target-sealed' }, wording);
    if (statuses.some(isRejoining)) {
      const command = commandText('go-back', wording, '--save FILE');
      throw new TransferFailure(
        EXIT.ERROR,
        `${target.name} has not been emptied yet. Repeat ${command}.`,
      );
    }
    if (followsOnly(statuses.filter(isFollowing), this.source.cluster)) return;
    throw failureOf({ reason: 'follows-other' }, wording);
  }

  /**
   * Returns the end of each group's log. It waits up to `patienceMs` for groups that have no leader. It
   * throws BACKUP_DIVERGED if a group's log no longer has its entry in `earlier`.
   */
  tips(patienceMs = this.#cluster.timeoutMs, earlier: readonly ReadEntry[] = []): Promise<Tip[]> {
    const { source } = this;
    const tipOf = async (group: number): Promise<Tip> => {
      const ask = () => source.position(group, undefined, earlier[group]);
      const { index } = await whileUnavailable(patienceMs, ask);
      return { source: `${group}`, history: source.cluster, offset: index, writes: `${index}` };
    };
    return Promise.all(Array.from({ length: source.groups }, (_, group) => tipOf(group)));
  }

  /** Runs `read` again if a node fails. A read may be long, so the patience begins at the first failure. */
  async repeating<Value>(read: () => Promise<Value>): Promise<Value> {
    const first = await read().catch(expecting('UNAVAILABLE'));
    return first instanceof BackupError ? whileUnavailable(this.#cluster.timeoutMs, read) : first;
  }

  /** Asks each group one question at a time, because a node serves only a few readers at once. */
  readonly historyAt = (
    mark: Mark,
    patienceMs = this.#cluster.timeoutMs,
  ): Promise<HistoryAnswer> => {
    const entry = { group: Number(mark.source), index: entryOf(mark) };
    const ask = () => whileUnavailable(patienceMs, () => this.source.historyAt(entry));
    const answer = this.#asking.get(mark.source)?.then(ask) ?? ask();
    // A failure ends the questions that wait behind it, but not later ones.
    const forget = () =>
      this.#asking.get(mark.source) === answer && this.#asking.delete(mark.source);
    this.#asking.set(mark.source, answer);
    answer.then(forget, forget);
    return answer;
  };

  /** Tells for each group of this cluster whether it has the history that a standby has copied. */
  async verdictsOn(
    standby: readonly Pick<GroupStatus, 'marks'>[],
    patienceMs?: number,
  ): Promise<Map<string, Verdict>> {
    const marks = marksToCheck(standby).filter(({ history }) => history === this.source.cluster);
    const histories = marks.map((mark) => this.historyAt(mark, patienceMs));
    return verdictsOn(marks, await Promise.all(histories));
  }

  async counts(): Promise<Counts> {
    const counts = new Map<number, number>();
    for await (const { databases } of this.keys()) {
      for (const { index, keys } of databases) counts.set(index, keys);
    }
    return counts;
  }

  async *keys(): AsyncGenerator<OriginKeys> {
    const { nodes, timeoutMs, access } = this.#cluster;
    const connection = new ClusterConnection(nodes, timeoutMs, access);
    try {
      await connection.open('the URL').catch(throwOfSource);
      const databases: { index: number; keys: number }[] = [];
      for (let index = 0; index < DATABASES; index++) {
        connection.database = index;
        const [reply] = await demand(connection, [['DBSIZE']]);
        databases.push({ index, keys: Number(textOf(reply!)) });
      }
      yield {
        databases,
        cluster: connection,
        reader: readerOf(connection, this.#progress),
        select: async (database) => {
          connection.database = database;
        },
      };
    } finally {
      connection.close();
    }
  }
}

async function whileUnavailable<Value>(patienceMs: number, ask: () => Promise<Value>) {
  for (const endAt = performance.now() + patienceMs; ; await sleep(RETRY_MS)) {
    const answer = await ask().catch(expecting('UNAVAILABLE'));
    if (!(answer instanceof BackupError)) return answer;
    if (performance.now() >= endAt) throw answer;
  }
}
