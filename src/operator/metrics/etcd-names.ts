/**
 * The series that etcd's standard alerts and dashboard read, under etcd's names (ADR 0066).
 *
 * 1. They appear once the cluster has etcd's keys, or this node has had a call. Other clusters pay nothing.
 * 2. Raft's figures are those of group 0, which holds etcd's keys.
 * 3. A series without a true meaning here is left out, such as the commits of etcd's database file.
 */

import type { Distribution } from '../../base/histograms/distribution.ts';
import { NOBODY } from '../../base/units.ts';
import { logicalBytes } from '../../core/engine/totals.ts';
import { etcdOf } from '../../core/features/etcd/public.ts';
import { ETCD_VERSION, METHODS, type Method } from '../../core/protocol/grpc/methods.ts';
import { catalogOf, etcdSpaceOf } from '../../runtime/catalog.ts';
import type { PeerLink } from '../../runtime/peers/link.ts';
import type { EtcdFacts } from '../facts.ts';
import type { Series } from './series.ts';

const MICROS = 1e6;

/** In the order of gRPC's codes, and as Go spells them. */
const CODE_NAMES = (
  'OK Canceled Unknown InvalidArgument DeadlineExceeded NotFound AlreadyExists PermissionDenied ' +
  'ResourceExhausted FailedPrecondition Aborted OutOfRange Unimplemented Internal Unavailable ' +
  'DataLoss Unauthenticated'
).split(' ');

const TYPE_NAMES = {
  unary: 'unary',
  waiting: 'unary',
  responses: 'server_stream',
  streams: 'bidi_stream',
};

/** Health probes are no use of etcd's API. */
const API_METHODS = METHODS.filter(({ path }) => !path.startsWith('/grpc.health.'));

interface Sources {
  readonly node: EtcdFacts;
  readonly links: () => readonly PeerLink[];
  /** The durations of the disk's syncs, in seconds. */
  readonly syncs: Distribution;
}

const calledMethods = ({ etcd }: EtcdFacts): Method[] =>
  etcd === null ? [] : API_METHODS.filter(({ number }) => etcd.replies.calls[number]! > 0);

/** Whether the series of this file should appear (rule 1). */
export const isEtcdInUse = (node: EtcdFacts): boolean =>
  etcdSpaceOf(node)?.isUsed === true || calledMethods(node).length > 0;

export function registerEtcdNames(series: Series, sources: Sources): void {
  registerServer(series, sources);
  registerStore(series, sources);
  registerNetwork(series, sources);
  registerCalls(series, sources);
}

function registerServer({ counter, gauge, histogram }: Series, { node, syncs }: Sources): void {
  const group = () => catalogOf(node);
  gauge(
    'etcd_server_version',
    "The version of etcd's API that this node reports, as a label. The value is always 1.",
    () => [{ labels: { server_version: ETCD_VERSION }, value: 1 }],
  );
  gauge(
    'etcd_server_has_leader',
    'Whether this node knows a leader of group 0.',
    () => (group()?.raft.leader ?? NOBODY) !== NOBODY,
  );
  gauge(
    'etcd_server_is_leader',
    'Whether this node leads group 0.',
    () => group()?.raft.role === 'leader',
  );
  counter(
    'etcd_server_leader_changes_seen_total',
    "Changes of group 0's leader that this node has seen.",
    () => group()?.raft.leaderChanges ?? 0,
  );
  counter(
    'etcd_server_proposals_committed_total',
    "Group 0's highest committed index. One entry holds many writes.",
    () => group()?.raft.commitIndex ?? 0,
  );
  counter(
    'etcd_server_proposals_applied_total',
    "Group 0's highest applied index.",
    () => group()?.store.appliedIndex ?? 0,
  );
  gauge(
    'etcd_server_proposals_pending',
    "Writes of etcd's API that wait for their result at this node.",
    () => node.etcd?.writes.open ?? 0,
  );
  counter(
    'etcd_server_proposals_failed_total',
    "Writes of etcd's API that did not reach the log, or whose outcome is unknown.",
    () => node.etcd?.writes.failed ?? 0,
  );
  histogram('etcd_disk_wal_fsync_duration_seconds', 'Duration of file data syncs.', 1, () => syncs);
}

/** Other keys share the quota. Without their part, the size divided by this tells how full it is. */
function quotaOf(node: EtcdFacts): number {
  const store = catalogOf(node)?.store;
  if (store === undefined || store.settings === null) return node.config.settings.quotaBytes;
  const roomBytes = etcdOf(store)?.roomBytes ?? store.settings.quotaBytes - logicalBytes(store);
  return (etcdOf(store)?.bytes ?? 0) + Math.max(0, roomBytes);
}

function registerStore({ gauge }: Series, { node }: Sources): void {
  const space = () => etcdSpaceOf(node);
  const bytes = (): number => space()?.bytes ?? 0;
  gauge(
    'etcd_server_quota_backend_bytes',
    "The part of the quota that other keys leave for etcd's keys.",
    () => quotaOf(node),
  );
  gauge(
    'etcd_mvcc_db_total_size_in_bytes',
    "The part of the quota that etcd's keys, history and leases take.",
    bytes,
  );
  gauge(
    'etcd_mvcc_db_total_size_in_use_in_bytes',
    "The size of etcd's data in use. It equals the total size, because nothing needs defragmenting.",
    bytes,
  );
  gauge(
    'etcd_debugging_mvcc_current_revision',
    "The revision of etcd's keys.",
    () => space()?.revision ?? 1,
  );
  gauge(
    'etcd_debugging_mvcc_compact_revision',
    "The revision up to which etcd's history is compacted.",
    () => space()?.oldest ?? 0,
  );
}

/** etcd writes a member's id in hexadecimal. */
function registerNetwork({ counter, histogram }: Series, { node, links }: Sources): void {
  const byPeer = (label: string, read: (link: PeerLink) => number) => () =>
    links().map((link) => ({
      labels: { [label]: link.endpoint.id.toString(16) },
      value: read(link),
    }));
  counter(
    'etcd_network_peer_sent_bytes_total',
    'Bytes sent to the peer, for all groups and APIs.',
    byPeer('To', (it) => it.bytesSent),
  );
  counter(
    'etcd_network_peer_received_bytes_total',
    'Bytes received from the peer, for all groups and APIs.',
    byPeer('From', (it) => it.bytesReceived),
  );
  counter(
    'etcd_network_peer_sent_failures_total',
    'Frames for the peer that were dropped because the link was down or its queue was full.',
    byPeer('To', (it) => it.framesDropped),
  );
  histogram(
    'etcd_network_peer_round_trip_time_seconds',
    'Gossip round-trip time to the peer.',
    MICROS,
    () =>
      [...node.timings.roundTrips].map(([peer, value]) => ({
        labels: { To: peer.toString(16) },
        value,
      })),
  );
  counter(
    'etcd_network_client_grpc_received_bytes_total',
    "Bytes of the messages from etcd's clients.",
    () => node.etcd?.replies.counts.receivedBytes ?? 0,
  );
  counter(
    'etcd_network_client_grpc_sent_bytes_total',
    "Bytes of the messages to etcd's clients.",
    () => node.connections.out.callBytesSent,
  );
}

function labelsOf({ shape, path }: Method) {
  const [, service = '', method = ''] = path.split('/');
  return { grpc_type: TYPE_NAMES[shape], grpc_service: service, grpc_method: method };
}

function registerCalls({ counter, histogram }: Series, { node }: Sources): void {
  const replies = () => node.etcd!.replies;
  counter('grpc_server_started_total', "Calls of etcd's API that have begun.", () =>
    calledMethods(node).map((it) => ({ labels: labelsOf(it), value: replies().calls[it.number]! })),
  );
  // Every code has a sample from the method's first call on, so that `rate` sees the first error.
  counter('grpc_server_handled_total', "Calls of etcd's API that have ended, by gRPC's code.", () =>
    calledMethods(node).flatMap((it) =>
      CODE_NAMES.map((name, code) => ({
        labels: { ...labelsOf(it), grpc_code: name },
        value: replies().counts.ended[it.number]![code]!,
      })),
    ),
  );
  histogram(
    'grpc_server_handling_seconds',
    "Duration of the calls of etcd's API, except for streams, Lock and Campaign.",
    MICROS,
    () =>
      calledMethods(node)
        .filter(({ shape }) => shape === 'unary')
        .map((it) => ({ labels: labelsOf(it), value: replies().counts.durations[it.number]! })),
  );
}
