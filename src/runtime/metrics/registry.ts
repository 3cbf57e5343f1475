/**
 * /metrics: the node's counters in Prometheus' format, read at scrape time.
 *
 * 1. Only two histograms are updated between scrapes: once per sync, and ten times a second for
 *    event loop lag. The node's per-batch counts are read from its tables.
 * 2. A series exists from boot, at 0 until something happens. Only those of peers, of groups and
 *    of TLS exist just while the node has such a thing.
 * 3. Terms, indexes and roles are those of group 0. Amounts are sums over this node's replicas.
 *    Only group-metrics.ts names groups.
 */
import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import { NOBODY } from '../../base/units.ts';
import { holdsLease } from '../../core/raft/lease.ts';
import type { Role } from '../../core/raft/state.ts';
import { clientKeys, logicalBytes } from '../../core/store/state.ts';
import type { Durability } from '../../core/types.ts';
import { reservedBytes } from '../../core/wal/state.ts';
import { type Group, usesLeases } from '../../node/group.ts';
import type { NodeState } from '../../node/state.ts';
import { catalogOf, heldGroups, settingsOf } from '../groups/catalog.ts';
import { checkClock } from '../health/clock-check.ts';
import { checksOf, isReady, type Surroundings } from '../health/health.ts';
import type { DaemonLog } from '../log/log.ts';
import type { Watch } from '../log/state-changes.ts';
import { memoryLimitBytes } from '../memory/limit.ts';
import type { DaemonNet } from '../net/contract.ts';
import type { HelperStatus } from '../supervision/supervisor.ts';
import type { NodeTls } from '../tls/node-tls.ts';
import { registerAccessMetrics } from './access-metrics.ts';
import { registerGroupMetrics } from './group-metrics.ts';
import { registerHelperMetrics } from './helper-metrics.ts';
import { registerNodeMetrics } from './node-metrics.ts';
import { registerTlsMetrics } from './tls-metrics.ts';

const FSYNC_BUCKETS = [1e-4, 2e-4, 5e-4, 1e-3, 2e-3, 5e-3, 0.01, 0.02, 0.05, 0.1, 0.25, 1];
const LAG_BUCKETS = [1e-3, 2e-3, 5e-3, 0.01, 0.02, 0.05, 0.1, 0.25, 1];
const LAG_EVERY_MS = 100;
const ROLES: readonly Role[] = ['follower', 'pre-candidate', 'candidate', 'leader'];
const DURABILITIES: readonly Durability[] = ['unsafe', 'durable', 'strict'];

export interface MetricSources {
  readonly version: string;
  readonly node: NodeState;
  readonly net: DaemonNet;
  readonly tls: NodeTls | null;
  readonly log: DaemonLog;
  readonly watch: Watch;
  readonly helpers: () => readonly HelperStatus[];
  readonly surroundings: () => Surroundings;
  readonly turns: () => number;
  readonly freeBytes: () => number;
  /** What serves each port that has a native implementation: `native` or `node`. */
  readonly implementations: Readonly<Record<string, string>>;
}

type Reading = readonly [name: string, help: string, read: () => number];

export class Metrics {
  readonly registry = new Registry();
  readonly #sources: MetricSources;
  readonly #fsync: Histogram;
  readonly #lagTimer: NodeJS.Timeout;

  constructor(sources: MetricSources) {
    this.#sources = sources;
    for (const reading of this.#counterReadings()) this.#counter(reading);
    for (const reading of this.#gaugeReadings()) this.#gauge(reading);
    this.#labelled();
    this.#perPeer();
    registerNodeMetrics(this.registry, sources.node);
    registerGroupMetrics(this.registry, sources.node);
    registerHelperMetrics(this.registry, sources.helpers);
    registerAccessMetrics(this.registry, sources.node.connections.logins.gate);
    if (sources.tls !== null) registerTlsMetrics(this.registry, sources.tls);
    this.#fsync = this.#histogram(
      'apex_wal_fsync_duration_seconds',
      'Duration of file data syncs.',
      FSYNC_BUCKETS,
    );
    const lag = this.#histogram(
      'apex_eventloop_lag_seconds',
      'How late an event loop timer fired.',
      LAG_BUCKETS,
    );
    this.#lagTimer = sampleLag(lag);
  }

  synced(seconds: number): void {
    this.#fsync.observe(seconds);
  }

  end(): void {
    clearInterval(this.#lagTimer);
  }

  #counterReadings(): Reading[] {
    const { node, watch, log, net, turns } = this.#sources;
    const raft = () => catalogOf(node)?.raft;
    const wal = () => node.wal?.stats;
    return [
      ['apex_raft_commits_total', 'Entries that this node saw committed.', () => watch.commits],
      [
        'apex_state_hash_mismatch_total',
        "State hashes that differed from the majority's, or had no majority.",
        () => node.counters.stateHashMismatches,
      ],
      [
        'apex_raft_proposals_total',
        'Entries proposed by this node.',
        () => node.counters.proposals,
      ],
      [
        'apex_raft_elections_total',
        'Elections started by this node.',
        () => raft()?.electionsStarted ?? 0,
      ],
      ['apex_raft_leader_changes_total', 'Leader changes seen.', () => raft()?.leaderChanges ?? 0],
      ['apex_wal_bytes_total', 'Bytes written to the log.', () => wal()?.writtenBytes ?? 0],
      ['apex_wal_flushes_total', 'Flushes of the log.', () => wal()?.flushes ?? 0],
      ['apex_wal_records_total', 'Records written to the log.', () => wal()?.records ?? 0],
      [
        'apex_overloaded_total',
        'Requests refused with OVERLOADED.',
        () => node.counters.overloaded,
      ],
      [
        'apex_lease_reads_total',
        'Reads that this node confirmed by its read lease, without a round trip.',
        () => node.counters.leaseReads,
      ],
      [
        'apex_follower_reads_total',
        'Linearizable reads that this node answered as a follower, from its own state.',
        () => node.counters.followerReads,
      ],
      ['apex_bad_frames_total', 'Invalid peer frames.', () => node.counters.badFrames],
      [
        'apex_foreign_frames_total',
        'Peer frames for another cluster or store.',
        () => node.counters.foreignFrames,
      ],
      [
        'apex_client_connections_refused_total',
        'Client connections refused at the connection limit.',
        () => node.connections.refused,
      ],
      [
        'apex_sockets_refused_total',
        'Connections closed on accept: too many sockets, or no descriptor left.',
        () => net.socketsRefused,
      ],
      [
        'apex_slow_readers_closed_total',
        'Clients closed because they stopped reading.',
        () => node.connections.slowReadersClosed,
      ],
      [
        'apex_readers_evicted_total',
        'Clients closed because the total of unsent bytes was too high.',
        () => node.connections.evicted,
      ],
      [
        'apex_gossip_dropped_total',
        'Datagrams that could not be sent.',
        () => net.gossip.datagramsDropped,
      ],
      [
        'apex_log_lines_dropped_total',
        'Log lines dropped because the buffer was full.',
        () => log.linesDropped,
      ],
      ['apex_turns_total', 'Turns of the node.', turns],
      ['process_cpu_seconds_total', 'User and system CPU time spent.', cpuSeconds],
    ];
  }

  #gaugeReadings(): Reading[] {
    const { node, freeBytes, surroundings } = this.#sources;
    const raft = () => catalogOf(node)?.raft;
    const total = (read: (group: Group) => number) => (): number => sumOver(node, read);
    const hasLeader = (): number => Number((raft()?.leader ?? NOBODY) !== NOBODY);
    const quota = (): number =>
      (settingsOf(node) ?? node.config.settings).quotaBytes * Math.max(1, heldGroups(node));
    return [
      [
        'apex_ready',
        'Whether the node is ready, as /readyz reports it.',
        () => Number(isReady(checksOf(node, surroundings()))),
      ],
      [
        'apex_clock_skewed',
        "Whether this node's clock is far from the median of the voters' clocks.",
        () => Number(checkClock(node).isSkewed === true),
      ],
      ['apex_memory_limit_bytes', 'Memory of the container or machine.', memoryLimitBytes],
      ['apex_raft_has_leader', 'Whether this node knows a leader.', hasLeader],
      [
        'apex_read_lease_held',
        'Groups in which read leases are on, and this node holds one.',
        total((group) => Number(usesLeases(group) && holdsLease(group.raft, node.wall, node.now))),
      ],
      ['apex_raft_term', 'Current term.', () => raft()?.currentTerm ?? 0],
      ['apex_raft_commit_index', 'Highest committed index.', () => raft()?.commitIndex ?? 0],
      [
        'apex_raft_applied_index',
        'Highest applied index.',
        () => catalogOf(node)?.store.appliedIndex ?? 0,
      ],
      [
        'apex_raft_proposals_pending',
        'Entries proposed here that wait to be applied.',
        total(({ proposals }) => proposals.waiting.length),
      ],
      [
        'apex_raft_snapshot_index',
        'The index of the newest finished snapshot.',
        () => raft()?.snapshotIndex ?? 0,
      ],
      ['apex_store_keys', 'Keys in the store.', total(({ store }) => clientKeys(store))],
      [
        'apex_store_bytes',
        'Bytes that count against the quota.',
        total(({ store }) => logicalBytes(store)),
      ],
      [
        'apex_store_pages',
        'Pages and long elements of large collections, including those that wait to be freed.',
        total(({ store }) => store.pages.count),
      ],
      ['apex_store_quota_bytes', 'The store quota.', quota],
      ['apex_client_connections', 'Open client connections.', () => node.connections.count],
      [
        'apex_client_unsent_bytes',
        'Unsent reply bytes over all clients.',
        () => node.connections.unsentBytes,
      ],
      ['apex_disk_free_bytes', 'Free space on the data disk.', freeBytes],
      [
        'apex_wal_reserved_bytes',
        'Bytes preallocated for the log.',
        () => (node.wal === null ? 0 : reservedBytes(node.wal)),
      ],
      ['process_resident_memory_bytes', 'Resident memory.', () => process.memoryUsage.rss()],
      [
        'process_start_time_seconds',
        'Start time of the process since the Unix epoch.',
        startSeconds,
      ],
    ];
  }

  #counter([name, help, read]: Reading): void {
    new Counter({
      name,
      help,
      registers: [this.registry],
      collect() {
        this.reset();
        this.inc(read());
      },
    });
  }

  #gauge([name, help, read]: Reading): void {
    new Gauge({
      name,
      help,
      registers: [this.registry],
      collect() {
        this.set(read());
      },
    });
  }

  #labelled(): void {
    const { node, version, implementations } = this.#sources;
    const registers = [this.registry];
    new Counter({
      name: 'apex_ops_total',
      help: 'Client requests.',
      labelNames: ['op'],
      registers,
      collect() {
        this.reset();
        this.inc({ op: 'get' }, node.counters.gets);
        this.inc({ op: 'put' }, node.counters.puts);
      },
    });
    new Gauge({
      name: 'apex_raft_role',
      help: 'The Raft role of this node: 1 for the current role, else 0.',
      labelNames: ['role'],
      registers,
      collect() {
        const own = catalogOf(node)?.raft.role ?? null;
        for (const role of ROLES) this.set({ role }, Number(role === own));
      },
    });
    new Gauge({
      name: 'apex_durability',
      help: 'The durability mode: 1 for the current mode, else 0.',
      labelNames: ['mode'],
      registers,
      collect() {
        const settings = settingsOf(node) ?? node.config.settings;
        for (const mode of DURABILITIES) this.set({ mode }, Number(mode === settings.durability));
      },
    });
    const build = new Gauge({
      name: 'apex_build_info',
      help: 'Always 1.',
      labelNames: ['version', 'runtime'],
      registers,
    });
    build.set({ version, runtime: `node ${process.version}` }, 1);
    const ports = new Gauge({
      name: 'apex_port_info',
      help: 'Always 1. Names the implementation of each port: native or node.',
      labelNames: ['port', 'implementation'],
      registers,
    });
    for (const [port, implementation] of Object.entries(implementations)) {
      ports.set({ port, implementation }, 1);
    }
    const thread = new Gauge({
      name: 'apex_net_thread',
      help: 'Whether a dedicated thread serves the sockets.',
      registers,
    });
    thread.set(Number(this.#sources.net.isThreaded));
  }

  #perPeer(): void {
    const { node, net } = this.#sources;
    const registers = [this.registry];
    const labelNames = ['peer'];
    new Gauge({
      name: 'apex_peer_link_up',
      help: 'Whether our link to the peer is up.',
      labelNames,
      registers,
      collect() {
        this.reset();
        for (const { endpoint, isUp } of net.links) this.set({ peer: endpoint.id }, Number(isUp));
      },
    });
    new Gauge({
      name: 'apex_peer_replication_lag_entries',
      help: 'Committed entries that the peer lacks; 0 unless this node is the leader.',
      labelNames,
      registers,
      collect() {
        this.reset();
        for (const { endpoint } of net.links) {
          this.set({ peer: endpoint.id }, lagOf(node, endpoint.id));
        }
      },
    });
    this.#peerCounter('apex_peer_frames_sent_total', 'Frames sent to the peer.', 'framesSent');
    this.#peerCounter(
      'apex_peer_frames_dropped_total',
      'Frames dropped because the link was down or its queue was full.',
      'framesDropped',
    );
  }

  #peerCounter(name: string, help: string, field: 'framesSent' | 'framesDropped'): void {
    const { net } = this.#sources;
    new Counter({
      name,
      help,
      labelNames: ['peer'],
      registers: [this.registry],
      collect() {
        this.reset();
        for (const link of net.links) this.inc({ peer: link.endpoint.id }, link[field]);
      },
    });
  }

  #histogram(name: string, help: string, buckets: number[]): Histogram {
    return new Histogram({ name, help, buckets, registers: [this.registry] });
  }
}

const sumOver = ({ groups }: NodeState, read: (group: Group) => number): number =>
  groups.reduce((sum, group) => sum + read(group), 0);

const lagOf = (node: NodeState, peer: number): number =>
  sumOver(node, ({ raft }) => {
    const progress = raft.leading?.progress.find(({ member }) => member.id === peer);
    return progress === undefined ? 0 : Math.max(0, raft.commitIndex - progress.matchIndex);
  });

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

const startSeconds = (): number => Math.floor(performance.timeOrigin / 1000);

function sampleLag(histogram: Histogram): NodeJS.Timeout {
  let expected = performance.now() + LAG_EVERY_MS;
  const timer = setInterval(() => {
    const now = performance.now();
    histogram.observe(Math.max(0, now - expected) / 1000);
    expected = now + LAG_EVERY_MS;
  }, LAG_EVERY_MS);
  timer.unref();
  return timer;
}
