/**
 * Compacts by `etcd-history-age` and `etcd-history-revisions`, with the request that a client would send.
 *
 * 1. Every node notes which revision it had at which time, and only the leader compacts. So a new leader
 *    goes on at once. After a restart, all history counts as new.
 * 2. A round never passes the revision of the round before. So even with a retention of one revision,
 *    watchers and reads have the time between two rounds.
 * 3. The next round repeats a request that has failed.
 * 4. The history cannot leave memory, which may end long before the quota. So its older half also goes
 *    when it takes a quarter of the stores' memory, or a sixty-fourth while a member is short of memory.
 */

import { KIND } from '../../../core/etcd/requests.ts';
import { etcdOf, etcdShareOf } from '../../../core/features/etcd/public.ts';
import { encodeMessage } from '../../../core/protocol/grpc/objects.ts';
import { MEMORY, memoryLevelOf } from '../../storage/memory-room.ts';
import { hasState } from '../readiness.ts';
import { type EtcdNode, groupOf, storeOf } from '../state.ts';

const ROUND_MS_MIN = 500;
const ROUND_MS_MAX = 5000;
/** This many samples cover the retained time. */
const SAMPLES = 10;

interface Sample {
  readonly time: number;
  readonly revision: number;
}

export class Compactor {
  /** The time of the next round. A round needs no deadline of its own, because gossip causes turns. */
  dueAt = 0;
  /** The revisions that this node had at earlier times, oldest first. */
  readonly #samples: Sample[] = [];
  #lastRevision = 0;

  runRound(node: EtcdNode): void {
    const { now } = node;
    this.dueAt = now + ROUND_MS_MIN;
    const space = hasState(node) ? etcdOf(storeOf(node)) : null;
    if (space === null || !space.isUsed) return;
    const { raft, store } = groupOf(node);
    const { etcdHistoryAgeMs: ageMs, etcdHistoryRevisions: count } = store.settings!.named;
    const roundMs =
      ageMs === 0 ? (count === 0 ? 0 : ROUND_MS_MAX) : Math.min(ageMs / SAMPLES, ROUND_MS_MAX);
    this.dueAt = now + Math.max(roundMs, ROUND_MS_MIN);
    const byAge = ageMs === 0 ? 0 : this.#sample({ time: now, revision: space.revision }, ageMs);
    const byCount = count === 0 ? 0 : space.revision - count;
    const share = memoryLevelOf(node, groupOf(node)) >= MEMORY.SHORT ? 64 : 4;
    const isLarge = space.historyBytes * share > node.space.memory.fullBytes;
    const byMemory = isLarge ? Math.ceil((space.compacted + space.revision) / 2) : 0;
    const revision = Math.min(Math.max(byAge, byCount, byMemory), this.#lastRevision);
    this.#lastRevision = space.revision;
    if (raft.leading === null || revision <= space.compacted || etcdShareOf(store).refusesWrites)
      return;
    const message = encodeMessage('CompactionRequest', { revision });
    node.etcd.writes.add({ kind: KIND.COMPACT, revision }, message, () => {});
  }

  /** Notes the present. Returns the newest revision that is known to have the age, or 0. */
  #sample(present: Sample, ageMs: number): number {
    const samples = this.#samples;
    const isOlder = (sample: Sample | undefined, ms: number): boolean =>
      sample !== undefined && present.time - sample.time >= ms;
    if (samples.length === 0 || isOlder(samples.at(-1), ageMs / SAMPLES)) samples.push(present);
    while (isOlder(samples[1], ageMs)) samples.shift();
    return isOlder(samples[0], ageMs) ? samples[0]!.revision : 0;
  }
}
