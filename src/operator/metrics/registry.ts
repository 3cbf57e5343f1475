/**
 * /metrics: the node's counters in Prometheus' format, read at scrape time.
 *
 * 1. Only two histograms are updated between scrapes: once per sync, and ten times a second for
 *    event loop lag. The node's per-batch counts are read from its tables.
 * 2. A series exists from boot, at 0 until something happens. Only those of peers, of groups and
 *    of TLS exist just while the node has such a thing, and etcd's names once its API is in use.
 * 3. Terms, indexes and roles are those of group 0. Amounts are sums over this node's replicas.
 *    Only group-metrics.ts names groups.
 */

import type { Registry } from 'prom-client';
import { Distribution } from '../../base/histograms/distribution.ts';
import { sumOf } from '../../base/lists.ts';
import { NOBODY } from '../../base/units.ts';
import { clientKeys, logicalBytes } from '../../core/engine/totals.ts';
import { cacheOf, evictionOf } from '../../core/features/eviction/public.ts';
import { heldElements, heldPopsOf } from '../../core/features/redelivery/public.ts';
import { releasesDiffer } from '../../core/protocol/resp/commands/info.ts';
import { holdsLease } from '../../core/raft/lease.ts';
import type { Role } from '../../core/raft/state.ts';
import { DURABILITIES } from '../../core/settings.ts';
import { reservedBytes } from '../../core/wal/state.ts';
import { TURN_REASONS } from '../../node/clients/loans.ts';
import { type Group, usesLeases } from '../../node/group.ts';
import { memberLevels } from '../../node/replication/feature-level.ts';
import { catalogOf, fillingGroups, settingsOf } from '../../runtime/catalog.ts';
import { memoryLimitBytes } from '../../runtime/memory/limit.ts';
import type { PeerLink } from '../../runtime/peers/link.ts';
import type { MetricFacts } from '../facts.ts';
import { checkClock } from '../health/clock-check.ts';
import { checksOf, isReady } from '../health/health.ts';
import { REFUSAL_REASONS, refusalReasons } from '../health/refusals.ts';
import type { Sources } from '../host.ts';
import { memoryByPurpose } from '../status/memory-purposes.ts';
import { registerEtcdMetrics } from './etcd-metrics.ts';
import { isEtcdInUse, registerEtcdNames } from './etcd-names.ts';
import { registerGroupMetrics } from './group-metrics.ts';
import { registerNodeMetrics } from './node-metrics.ts';
import { each, fieldsOf, newSeries, type Reading, type Series } from './series.ts';
import { registerStandbyMetrics } from './standby-metrics.ts';
import { registerTlsMetrics } from './tls-metrics.ts';

/** etcd's alerts fire above 0.5 s and 1 s, and a quantile never exceeds the last edge. */
const FSYNC_BUCKETS = [
  1e-4, 2e-4, 5e-4, 1e-3, 2e-3, 5e-3, 0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1, 2, 5,
];
const LAG_BUCKETS = [1e-3, 2e-3, 5e-3, 0.01, 0.02, 0.05, 0.1, 0.25, 1];
const LAG_EVERY_MS = 100;
const ROLES: readonly Role[] = ['follower', 'pre-candidate', 'candidate', 'leader'];
const REFUSALS = ['login-failed', 'login-missing', 'forbidden', 'revoked'] as const;

type MetricSources = Sources<
  MetricFacts,
  | 'version'
  | 'log'
  | 'tls'
  | 'surroundings'
  | 'freeBytes'
  | 'links'
  | 'net'
  | 'turns'
  | 'commits'
  | 'syncs'
  | 'implementations'
>;

export class Metrics {
  readonly #series = newSeries();
  readonly #sources: MetricSources;
  #hasEtcdNames = false;
  readonly #fsync = new Distribution(FSYNC_BUCKETS);
  readonly #lagTimer: NodeJS.Timeout;

  constructor(sources: MetricSources) {
    const series = this.#series;
    this.#sources = sources;
    registerCounters(series, sources);
    registerGauges(series, sources);
    registerLabelled(series, sources);
    registerPeers(series, sources);
    registerNodeMetrics(series, sources.node);
    registerGroupMetrics(series, sources.node);
    registerEtcdMetrics(series, sources.node);
    registerStandbyMetrics(series, sources.node);
    registerHelpers(series, sources);
    registerAccess(series, sources);
    if (sources.tls !== null) registerTlsMetrics(series, sources.tls);
    series.histogram(
      'apex_wal_fsync_duration_seconds',
      'Duration of file data syncs.',
      1,
      () => this.#fsync,
    );
    this.#lagTimer = sampleLag(series);
  }

  /** Call it for each scrape. */
  currentRegistry(): Registry {
    const { node, links } = this.#sources;
    if (!this.#hasEtcdNames && isEtcdInUse(node)) {
      this.#hasEtcdNames = true;
      registerEtcdNames(this.#series, { node, links, syncs: this.#fsync });
    }
    return this.#series.registry;
  }

  synced(seconds: number): void {
    this.#fsync.note(seconds);
  }

  end(): void {
    clearInterval(this.#lagTimer);
  }
}

function registerCounters({ counter }: Series, sources: MetricSources): void {
  const { node, log, net, turns, commits } = sources;
  const raft = () => catalogOf(node)?.raft;
  const wal = () => node.wal?.stats;
  counter('apex_raft_commits_total', 'Log entries that this node saw committed.', commits);
  counter(
    'apex_state_hash_mismatch_total',
    "Comparisons of the replicas' state hashes in which one differed from the majority, or there was no majority.",
    () => node.counters.stateHashMismatches,
  );
  counter(
    'apex_script_mismatch_total',
    'Log entries in which a script had other effects on this node than on the leader.',
    () => node.effects.mismatches,
  );
  counter(
    'apex_store_set_back_total',
    "Times that this node found its own data directory, or a follower's, to be an older copy.",
    () => node.counters.storesSetBack,
  );
  counter(
    'apex_raft_proposals_total',
    'Log entries proposed by this node.',
    () => node.counters.proposals,
  );
  counter(
    'apex_raft_elections_total',
    'Elections started by this node.',
    () => raft()?.electionsStarted ?? 0,
  );
  counter(
    'apex_raft_leader_changes_total',
    "Changes of group 0's leader that this node has seen.",
    () => raft()?.leaderChanges ?? 0,
  );
  counter(
    'apex_wal_bytes_total',
    'Bytes written to the write-ahead log.',
    () => wal()?.writtenBytes ?? 0,
  );
  counter(
    'apex_wal_flushes_total',
    'Batches of records flushed to the write-ahead log.',
    () => wal()?.flushes ?? 0,
  );
  counter(
    'apex_wal_entries_read_total',
    'Entries read back from the write-ahead log.',
    () => wal()?.entriesRead ?? 0,
  );
  counter(
    'apex_wal_read_failures_total',
    'Reads of the write-ahead log that found an entry damaged or unreadable.',
    () => wal()?.readFailures ?? 0,
  );
  counter(
    'apex_wal_records_total',
    'Records written to the write-ahead log.',
    () => wal()?.records ?? 0,
  );
  counter(
    'apex_overloaded_total',
    'Requests refused with OVERLOADED.',
    () => node.counters.overloaded,
  );
  counter(
    'apex_lease_reads_total',
    'Reads that this node confirmed by its read lease, without a round trip.',
    () => node.counters.leaseReads,
  );
  counter(
    'apex_follower_reads_total',
    'Linearizable reads that this node answered as a follower, from its own state.',
    () => node.counters.followerReads,
  );
  const { loans } = node.connections;
  counter(
    'apex_direct_reads_total',
    "Reads that the native helper answered from memory, without the node's main loop.",
    () => loans.directReads,
  );
  counter(
    'apex_helper_confirmed_reads_total',
    "Reads for which the native helper confirmed the leader with other nodes' helpers, without the node's main loop.",
    () => node.direct.mandate.confirmedReads,
  );
  counter(
    'apex_ticket_reads_total',
    "Reads for which the native helper asked the node's main loop to confirm the leader.",
    () => node.direct.ticketReads,
  );
  const { counts } = node.connections.out.call.activity;
  counter(
    'apex_keyspace_hits_total',
    "Keys that this node's reads found.",
    () => counts.earlier.hits + counts.hits,
  );
  counter(
    'apex_keyspace_misses_total',
    "Keys that this node's reads did not find.",
    () => counts.earlier.misses + counts.misses,
  );
  counter('apex_evicted_keys_total', "Keys that this node's replicas evicted to free memory.", () =>
    sumOf(node.groups, ({ store }) => cacheOf(store).evictedKeys),
  );
  counter(
    'apex_redeliver_returned_elements_total',
    "Popped elements that this node's replicas put back, because their replies may not have arrived.",
    () => sumOf(node.groups, ({ store }) => heldPopsOf(store).returnedElements),
  );
  counter(
    'apex_redeliver_dropped_elements_total',
    "Popped elements that this node's replicas could not put back, because their key had expired or had another type.",
    () => sumOf(node.groups, ({ store }) => heldPopsOf(store).droppedElements),
  );
  counter(
    'apex_turn_reads_total',
    "Reads of a kind that the native helper supports, but that the node's main loop had to answer, by reason.",
    () => each('reason', TURN_REASONS, (reason) => loans.turnReads[TURN_REASONS.indexOf(reason)]!),
  );
  counter(
    'apex_bad_frames_total',
    'Invalid frames that this node received from peers.',
    () => node.counters.badFrames,
  );
  counter(
    'apex_foreign_frames_total',
    'Frames from peers that were addressed to another cluster or data directory.',
    () => node.counters.foreignFrames,
  );
  counter(
    'apex_client_connections_refused_total',
    'Client connections refused at the connection limit.',
    () => node.connections.refused,
  );
  counter(
    'apex_sockets_refused_total',
    'Connections closed on accept: too many sockets, or no descriptor left.',
    () => net.socketsRefused,
  );
  counter(
    'apex_slow_readers_closed_total',
    'Client connections closed because the client stopped reading its replies.',
    () => node.connections.slowReadersClosed,
  );
  counter(
    'apex_readers_evicted_total',
    'Client connections closed because the unsent replies of all clients took too much memory.',
    () => node.connections.evicted,
  );
  counter(
    'apex_gossip_dropped_total',
    'Gossip datagrams that this node could not send.',
    () => net.gossip.datagramsDropped,
  );
  counter(
    'apex_log_lines_dropped_total',
    'Log lines dropped because the buffer was full.',
    () => log.linesDropped,
  );
  counter('apex_turns_total', "Passes of the node's main loop over its pending input.", turns);
  counter('process_cpu_seconds_total', 'User and system CPU time spent.', cpuSeconds);
}

function registerGauges({ gauge }: Series, sources: MetricSources): void {
  const { node, freeBytes, surroundings } = sources;
  const raft = () => catalogOf(node)?.raft;
  const total = (read: (group: Group) => number) => (): number => sumOf(node.groups, read);
  const hasLeader = (): boolean => (raft()?.leader ?? NOBODY) !== NOBODY;
  const quota = (): number =>
    (settingsOf(node) ?? node.config.settings).quotaBytes * Math.max(1, fillingGroups(node));
  gauge(
    'apex_redeliver_held_elements',
    "Popped elements that this node's replicas hold until their replies have reached the clients.",
    () => sumOf(node.groups, ({ store }) => heldElements(store)),
  );
  gauge('apex_ready', 'Whether the node is ready, as /readyz reports it.', () =>
    Number(isReady(checksOf(node, surroundings()))),
  );
  gauge(
    'apex_clock_skewed',
    "Whether this node's clock is far from the median of the voters' clocks.",
    () => Number(checkClock(node).isSkewed === true),
  );
  gauge(
    'apex_maxmemory_bytes',
    'The value of the setting maxmemory. It is 0 if only the quota limits the data.',
    () => settingsOf(node)?.named.maxmemory ?? 0,
  );
  gauge(
    'apex_cache_bytes',
    "The data of this node's replicas that may be evicted, which the setting cache-size limits.",
    total(({ store }) => evictionOf(store)?.census.evictableBytes ?? 0),
  );
  gauge(
    'apex_evicting_groups',
    "The number of this node's replicas whose maxmemory-policy allows eviction.",
    total(({ store }) => Number(evictionOf(store) !== null)),
  );
  gauge(
    'apex_writes_refused',
    'Whether this node refuses writes for this reason: quota, disk, memory, restoring, following or sealed.',
    () => {
      const reasons = refusalReasons(node, 'recent');
      return each('reason', REFUSAL_REASONS, (reason) => reasons.includes(reason));
    },
  );
  gauge(
    'apex_exhausted_groups',
    "This node's replicas that are full, and have no key left that may be evicted.",
    total(({ store }) => Number(evictionOf(store)?.isExhausted === true)),
  );
  gauge(
    'apex_memory_limit_bytes',
    "The node's `--memory-limit`, which is by default that of its container or its machine.",
    () => node.config.memoryLimitBytes || memoryLimitBytes(),
  );
  gauge('apex_raft_has_leader', 'Whether this node knows a leader.', hasLeader);
  gauge(
    'apex_read_lease_held',
    'The number of groups in which this node holds a read lease.',
    total((group) => Number(usesLeases(group) && holdsLease(group.raft, node.wall, node.now))),
  );
  gauge(
    'apex_raft_term',
    "This node's current Raft term in group 0.",
    () => raft()?.currentTerm ?? 0,
  );
  gauge(
    'apex_raft_commit_index',
    'The highest log index of group 0 that this node knows to be committed.',
    () => raft()?.commitIndex ?? 0,
  );
  gauge(
    'apex_raft_applied_index',
    'The highest log index of group 0 that this node has applied.',
    () => catalogOf(node)?.store.appliedIndex ?? 0,
  );
  gauge(
    'apex_raft_proposals_pending',
    'Log entries that this node has proposed and not yet applied.',
    total(({ proposals }) => proposals.waiting.length),
  );
  gauge(
    'apex_raft_snapshot_index',
    "The log index of this node's newest finished snapshot of group 0.",
    () => raft()?.snapshotIndex ?? 0,
  );
  gauge(
    'apex_store_keys',
    "The number of keys in this node's replicas, over all databases.",
    total(({ store }) => clientKeys(store)),
  );
  gauge(
    'apex_store_bytes',
    "Bytes in this node's replicas that count against the quota.",
    total(({ store }) => logicalBytes(store)),
  );
  gauge(
    'apex_store_pages',
    'Pages and long elements of large collections, including those that wait to be freed.',
    total(({ store }) => store.pages.count),
  );
  gauge(
    'apex_store_quota_bytes',
    'The sum of the quotas of the groups that this node holds.',
    quota,
  );
  gauge('apex_client_connections', 'Open client connections.', () => node.connections.count);
  gauge(
    'apex_client_unsent_bytes',
    'Unsent reply bytes over all clients.',
    () => node.connections.unsentBytes,
  );
  gauge('apex_disk_free_bytes', 'Free space on the data disk.', freeBytes);
  gauge(
    'apex_disk_full',
    'It is 1 while the data disk lacks its reserve, so that this node may fall behind.',
    () => Number(node.space.level !== 'ample'),
  );
  gauge('apex_wal_reserved_bytes', 'Disk space preallocated for the write-ahead log.', () =>
    node.wal === null ? 0 : reservedBytes(node.wal),
  );
  gauge('process_resident_memory_bytes', "Resident memory of the node's process.", () =>
    process.memoryUsage.rss(),
  );
  gauge(
    'process_start_time_seconds',
    'Start time of the process since the Unix epoch.',
    startSeconds,
  );
}

function registerLabelled({ counter, gauge }: Series, sources: MetricSources): void {
  const { node, net, version, implementations } = sources;
  counter(
    'apex_ops_total',
    'Client requests that this node received: get for reads, and put for writes.',
    () => fieldsOf('op', { get: node.counters.gets, put: node.counters.puts }),
  );
  counter(
    'apex_disk_syncs_total',
    'Syncs of file data, by the way that they took: a thread, Linux AIO, or inside the turn.',
    () => fieldsOf('way', sources.syncs),
  );
  counter(
    'apex_scripts_applied_total',
    "Scripts of log entries, by the way in which this node applied them: run in Lua, replayed from the leader's effects, or run and compared with those.",
    () => {
      const { all, replayed, compared } = node.effects.entry.counts;
      return fieldsOf('way', { run: all - replayed - compared, replayed, compared });
    },
  );
  gauge(
    'apex_memory_bytes',
    'Resident memory by purpose: data, log, history, snapshots, clients, heap or other.',
    () => fieldsOf('purpose', memoryByPurpose(node, process.memoryUsage.rss())),
  );
  gauge('apex_raft_role', 'The Raft role of this node: 1 for the current role, else 0.', () =>
    each('role', ROLES, (role) => role === catalogOf(node)?.raft.role),
  );
  gauge('apex_durability', 'The durability mode: 1 for the current mode, else 0.', () => {
    const { durability } = settingsOf(node) ?? node.config.settings;
    return each('mode', DURABILITIES, (mode) => mode === durability);
  });
  gauge(
    'apex_build_info',
    'The versions of APEX-KV and Node.js, as labels. The value is always 1.',
    () => [{ labels: { version, runtime: `node ${process.version}` }, value: 1 }],
  );
  gauge(
    'apex_feature_level',
    "The cluster's feature level, or 0 while this node does not know it.",
    () => settingsOf(node)?.featureLevel ?? 0,
  );
  gauge(
    'apex_releases_differ',
    'It is 1 if another member knows more or fewer feature levels, 0 if none does, and -1 if this node cannot tell.',
    () => releasesDiffer(memberLevels(node)),
  );
  gauge(
    'apex_port_info',
    'The implementation, native or node, of each I/O interface such as the disk. The value is always 1.',
    () =>
      Object.entries(implementations).map(([port, implementation]) => ({
        labels: { port, implementation },
        value: 1,
      })),
  );
  gauge('apex_net_thread', 'Whether a dedicated thread serves the sockets.', () => net.isThreaded);
}

function registerPeers({ counter, gauge }: Series, { node, links }: MetricSources): void {
  const byPeer = (read: (link: PeerLink) => number | boolean) => (): Reading =>
    links().map((link) => ({ labels: { peer: link.endpoint.id }, value: read(link) }));
  gauge(
    'apex_peer_link_up',
    "Whether this node's connection to the peer is up.",
    byPeer((it) => it.isUp),
  );
  gauge(
    'apex_peer_replication_lag_entries',
    'Committed entries that the peer lacks; 0 unless this node is the leader.',
    byPeer((it) => lagOf(node, it.endpoint.id)),
  );
  counter(
    'apex_peer_frames_sent_total',
    'Frames sent to the peer.',
    byPeer((it) => it.framesSent),
  );
  counter(
    'apex_peer_frames_dropped_total',
    'Frames for the peer that were dropped because the link was down or its queue was full.',
    byPeer((it) => it.framesDropped),
  );
}

function registerHelpers({ counter, gauge }: Series, { surroundings }: MetricSources): void {
  const helpers = () => surroundings().helpers;
  gauge(
    'apex_helper_up',
    'Whether a supervised part of the node works: a listener, the gossip socket or the disk.',
    () =>
      helpers().map(({ name, state }) => ({
        labels: { helper: name },
        value: state === 'running',
      })),
  );
  counter(
    'apex_helper_restarts_total',
    'Restarts of a supervised part of the node, such as a listener, after a failure.',
    () => helpers().map(({ name, restarts }) => ({ labels: { helper: name }, value: restarts })),
  );
}

/** The metrics of logins and refusals. They name no user. */
function registerAccess({ counter, gauge }: Series, { node }: MetricSources): void {
  const { counts, users } = node.connections.logins.accessControl;
  counter(
    'apex_access_refusals_total',
    'Failed logins, refused requests, and connections that were logged out.',
    () => each('reason', REFUSALS, (reason) => counts[reason]),
  );
  gauge(
    'apex_anonymous_access',
    'Whether the node serves connections that have not logged in.',
    () => users.anonymous !== null || users.etcdGuest !== null,
  );
}

const lagOf = (node: MetricFacts, peer: number): number =>
  sumOf(node.groups, ({ raft }) => {
    const progress = raft.leading?.progress.find(({ member }) => member.id === peer);
    return progress === undefined ? 0 : Math.max(0, raft.commitIndex - progress.matchIndex);
  });

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

const startSeconds = (): number => Math.floor(performance.timeOrigin / 1000);

function sampleLag({ histogram }: Series): NodeJS.Timeout {
  const lags = new Distribution(LAG_BUCKETS);
  histogram('apex_eventloop_lag_seconds', 'How late an event loop timer fired.', 1, () => lags);
  let expected = performance.now() + LAG_EVERY_MS;
  return setInterval(() => {
    const now = performance.now();
    lags.note(Math.max(0, now - expected) / 1000);
    expected = now + LAG_EVERY_MS;
  }, LAG_EVERY_MS).unref();
}
