/** Metrics from the node's tables: durations, batches, failures, members, subscribers, watches. */

import { Distribution } from '../../base/histograms/distribution.ts';
import { shareOf } from '../../core/capacity.ts';
import { publishedMessages } from '../../core/engine/state.ts';
import type { MemberState } from '../../core/swim/state.ts';
import { FLUSH_ENTRIES_EDGES } from '../../core/wal/state.ts';
import { capacityOf } from '../../node/admin/capacity.ts';
import { STAGES } from '../../node/metrics/stages.ts';
import type { MetricFacts } from '../facts.ts';
import { each, fieldsOf, type Series } from './series.ts';

const MICROS = 1e6;
const MEMBER_STATES: readonly MemberState[] = ['alive', 'suspect', 'dead', 'left'];
/** Used until the node has opened its log. */
const NO_FLUSHES = new Distribution(FLUSH_ENTRIES_EDGES);

export function registerNodeMetrics(series: Series, node: MetricFacts): void {
  const { counter, gauge, histogram } = series;
  registerDurations(series, node);
  histogram(
    'apex_wal_batch_entries',
    'The number of entries in each flush of the write-ahead log.',
    1,
    () => node.wal?.stats.flushEntries ?? NO_FLUSHES,
  );
  counter(
    'apex_raft_proposals_failed_total',
    'Proposed log entries that this node refused, or lost to another leader.',
    () => fieldsOf('reason', node.counters.proposalsFailed),
  );
  gauge(
    'apex_gossip_members',
    'The number of other nodes that this node knows, by gossip state.',
    () => {
      const members = [...(node.swim?.members.values() ?? [])];
      return each(
        'state',
        MEMBER_STATES,
        (state) => members.filter((it) => it.state === state).length,
      );
    },
  );
  registerCapacity(series, node);
  registerPubSub(series, node);
  registerWatches(series, node);
}

// biome-ignore format: a table
const CAPACITY_SERIES = [
  ['apex_store_memory_bytes', 'memoryBytes', "The memory of the keys, and of the values that are not on disk."],
  ['apex_store_memory_budget_bytes', 'budgetBytes', 'Old values move to disk while apex_store_memory_bytes is above this size.'],
  ['apex_cold_values', 'coldValues', 'The number of values that are only on disk.'],
  ['apex_cold_bytes', 'coldBytes', 'The size of the values that are only on disk.'],
  ['apex_cold_reads_total', 'coldReads', 'Uses of a value that was only on disk.'],
  ['apex_cold_blocking_reads_total', 'blockingReads', 'Cold reads that were not prefetched, so that the whole node waited for the disk.'],
  ['apex_value_file_bytes', 'fileBytes', 'The size of the value files, including their garbage.'],
  ['apex_value_files_damaged', 'damagedFiles', 'The number of value files with a damaged value that is not repaired yet.'],
  ['apex_values_lost', 'lostValues', 'The number of values of which no member had a good copy, and which nobody has dropped or replaced yet.'],
  ['apex_cache_limit_bytes', 'cacheLimitBytes', "This node's part of cache-size, or what its memory allows a cache. It is 0 if neither applies."],
] as const;

function registerCapacity({ counter, gauge }: Series, node: MetricFacts): void {
  for (const [name, field, help] of CAPACITY_SERIES) {
    (name.endsWith('_total') ? counter : gauge)(name, help, () => capacityOf(node)[field]);
  }
  counter(
    'apex_value_damage_total',
    'Damaged values that this node has found in its files.',
    () => node.values.damageFindings,
  );
  counter(
    'apex_value_repairs_total',
    'Damaged values that this node has replaced by a good copy.',
    () => node.values.repairs,
  );
  gauge(
    'apex_limit_used_ratio',
    'The used share of each limit at which growth is refused: quota, maxmemory, memory or disk. A limit that does not apply has 0.',
    () => {
      const shares = capacityOf(node).limits.map((limit) => [limit.name, shareOf(limit)]);
      const none = { quota: 0, maxmemory: 0, memory: 0, disk: 0 };
      return fieldsOf('limit', { ...none, ...Object.fromEntries(shares) });
    },
  );
}

function registerDurations({ histogram }: Series, node: MetricFacts): void {
  histogram(
    'apex_request_duration_seconds',
    'Time from reading a request to writing its result on this node, without refusals.',
    MICROS,
    () =>
      node.connections.latencies.requests.map(({ op, isStale, durations }) => ({
        labels: { op, consistency: isStale ? 'stale' : 'linearizable' },
        value: durations,
      })),
  );
  histogram(
    'apex_stage_duration_seconds',
    'Time spent in each request stage, observed once per batch.',
    MICROS,
    () => STAGES.map((stage) => ({ labels: { stage }, value: node.timings.stages[stage] })),
  );
  histogram('apex_peer_rtt_seconds', 'Gossip round-trip time to the peer.', MICROS, () =>
    [...node.timings.roundTrips].map(([peer, value]) => ({ labels: { peer }, value })),
  );
}

function registerPubSub({ counter, gauge }: Series, node: MetricFacts): void {
  const { subscribers, fanOut, outgoing } = node.pubsub;
  gauge(
    'apex_pubsub_subscribers',
    'Connections to this node that subscribe to a channel or a pattern.',
    () => subscribers.byConnection.size,
  );
  gauge(
    'apex_pubsub_subscriptions',
    "Subscriptions to channels and patterns, summed over this node's connections.",
    () => subscribers.subscriptions,
  );
  gauge(
    'apex_pubsub_queued_bytes',
    'Bytes of pub/sub messages that wait to be sent.',
    () => fanOut.queuedBytes + outgoing.bytes,
  );
  counter('apex_pubsub_messages_total', 'Published messages that this node has applied.', () =>
    node.groups.reduce((sum, { store }) => sum + publishedMessages(store), 0),
  );
  counter(
    'apex_pubsub_deliveries_total',
    'Pub/sub messages delivered to subscribers, counted once for each subscription.',
    () => fanOut.deliveries,
  );
  counter(
    'apex_pubsub_subscribers_closed_total',
    'Subscribers closed because they would have missed a message, or lost a right.',
    () => fieldsOf('reason', subscribers.closed),
  );
}

function registerWatches({ counter, gauge }: Series, { watch }: MetricFacts): void {
  const { watchers, trackers, history } = watch;
  gauge(
    'apex_watchers',
    'Open watches of keys and prefixes on this node.',
    () => watchers.all.size,
  );
  gauge(
    'apex_watch_history_bytes',
    'Memory taken by the history of changes that watches resume from.',
    () => history.bytes,
  );
  gauge(
    'apex_tracking_clients',
    'Connections that have turned CLIENT TRACKING on.',
    () => trackers.byConnection.size,
  );
  gauge(
    'apex_tracking_keys',
    'Keys that clients with CLIENT TRACKING may have cached.',
    () => trackers.names.size,
  );
  counter(
    'apex_watch_events_total',
    'Change events sent to clients, counted once for each watch.',
    () => watch.events,
  );
  counter(
    'apex_watch_history_reads_total',
    'Changes read from the history for watchers that were behind.',
    () => watch.ownReads + watchers.search.reads,
  );
  counter(
    'apex_watch_history_written_bytes_total',
    'Bytes added to the history of changes that watches resume from.',
    () => history.end,
  );
  counter('apex_watches_ended_total', 'Watches that the node has ended or refused.', () =>
    fieldsOf('code', watch.ended),
  );
}
