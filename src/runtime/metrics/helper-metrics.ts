/** Helper metrics: whether each helper is up, and how often it was restarted. */
import { Counter, Gauge, type Registry } from 'prom-client';
import type { HelperStatus } from '../supervision/supervisor.ts';

export function registerHelperMetrics(
  registry: Registry,
  statuses: () => readonly HelperStatus[],
): void {
  const registers = [registry];
  const labelNames = ['helper'];
  new Gauge({
    name: 'apex_helper_up',
    help: 'Whether the helper works: a listener, the gossip socket, the disk.',
    labelNames,
    registers,
    collect() {
      for (const { name, state } of statuses()) {
        this.set({ helper: name }, Number(state === 'running'));
      }
    },
  });
  new Counter({
    name: 'apex_helper_restarts_total',
    help: 'Restarts of the helper after a failure.',
    labelNames,
    registers,
    collect() {
      this.reset();
      for (const { name, restarts } of statuses()) this.inc({ helper: name }, restarts);
    },
  });
}
