/** Metrics of logins and rights. They name no user. */
import { Counter, Gauge, type Registry } from 'prom-client';
import type { Gate } from '../../core/protocol/logins.ts';

const REASONS = ['login-failed', 'login-missing', 'forbidden', 'revoked'] as const;

export function registerAccessMetrics(registry: Registry, { counts, users }: Gate): void {
  const registers = [registry];
  new Counter({
    name: 'apex_access_refusals_total',
    help: 'Failed logins, refused requests, and connections that were logged out.',
    labelNames: ['reason'],
    registers,
    collect() {
      this.reset();
      for (const reason of REASONS) this.inc({ reason }, counts[reason]);
    },
  });
  new Gauge({
    name: 'apex_anonymous_access',
    help: 'Whether the node serves connections that have not logged in.',
    registers,
    collect() {
      this.set(Number(users.anonymous !== null));
    },
  });
}
