/** Metrics of this node's watches and client tracking. */
import { Counter, Gauge, type Registry } from 'prom-client';
import type { NodeState } from '../../node/state.ts';

export function registerWatchMetrics(registry: Registry, { watch }: NodeState): void {
  const { watchers, trackers, history } = watch;
  const registers = [registry];
  const gauges: readonly (readonly [string, string, () => number])[] = [
    ['apex_watchers', 'Watches of keys and prefixes.', () => watchers.all.size],
    ['apex_watch_history_bytes', 'Memory of the history of changes.', () => history.bytes],
    [
      'apex_tracking_clients',
      'Connections with CLIENT TRACKING.',
      () => trackers.byConnection.size,
    ],
    ['apex_tracking_keys', 'Keys that they may have cached.', () => trackers.names.size],
  ];
  for (const [name, help, read] of gauges) {
    new Gauge({
      name,
      help,
      registers,
      collect() {
        this.set(read());
      },
    });
  }
  const counters: readonly (readonly [string, string, () => number])[] = [
    ['apex_watch_events_total', 'Events sent, one per watch.', () => watch.events],
    ['apex_watch_history_written_bytes_total', 'Bytes added to the history.', () => history.end],
  ];
  for (const [name, help, read] of counters) {
    new Counter({
      name,
      help,
      registers,
      collect() {
        this.reset();
        this.inc(read());
      },
    });
  }
  new Counter({
    name: 'apex_watches_ended_total',
    help: 'Watches that the node has ended or refused.',
    labelNames: ['code'],
    registers,
    collect() {
      this.reset();
      for (const [code, count] of Object.entries(watch.ended)) this.inc({ code }, count);
    },
  });
}
