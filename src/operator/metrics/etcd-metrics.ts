/** Metrics of etcd's API. */

import { GRPC } from '../../core/etcd/errors.ts';
import { METHODS } from '../../core/protocol/grpc/methods.ts';
import { etcdSpaceOf } from '../../runtime/catalog.ts';
import type { EtcdFacts } from '../facts.ts';
import { each, type Series } from './series.ts';

const ERROR_NAMES = (Object.keys(GRPC) as (keyof typeof GRPC)[]).filter((name) => name !== 'OK');

export function registerEtcdMetrics({ counter, gauge }: Series, node: EtcdFacts): void {
  const space = () => etcdSpaceOf(node);
  counter('apex_etcd_calls_total', "Calls of etcd's API.", () =>
    METHODS.map(({ name, number }) => ({
      labels: { method: name },
      value: node.etcd?.replies.calls[number] ?? 0,
    })),
  );
  counter(
    'apex_etcd_errors_total',
    "Calls of etcd's API that ended with an error, by gRPC status code.",
    () => each('code', ERROR_NAMES, (name) => node.etcd?.replies.errors[GRPC[name]] ?? 0),
  );
  counter(
    'apex_etcd_events_total',
    "Events sent to watchers of etcd's API, counted once for each watcher.",
    () => node.etcd?.watchers.events ?? 0,
  );
  counter(
    'apex_etcd_history_reads_total',
    "Changes read from the history for watchers of etcd's API that were behind.",
    () => (node.etcd === null ? 0 : node.etcd.watchers.ownReads + node.etcd.watchers.search.reads),
  );
  gauge(
    'apex_etcd_watchers',
    "Watchers of etcd's API on this node, including calls that wait for a lock or an election.",
    () => node.etcd?.watchers.all.size ?? 0,
  );
  gauge(
    'apex_etcd_keys',
    "The number of keys stored through etcd's API.",
    () => space()?.keys ?? 0,
  );
  gauge(
    'apex_etcd_leases',
    "The number of leases granted through etcd's API.",
    () => space()?.leases ?? 0,
  );
  gauge('apex_etcd_revision', "The revision of etcd's keys.", () => space()?.revision ?? 1);
  gauge(
    'apex_etcd_history_bytes',
    "The part of the quota that old versions of etcd's keys take.",
    () => space()?.historyBytes ?? 0,
  );
}
