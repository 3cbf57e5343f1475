/** The Prometheus series of `kv backup follow`. They hold no data, so they need no login. */

import { once } from 'node:events';
import http from 'node:http';
import type { Registry } from 'prom-client';
import { type Address, addressText } from '../../client/address.ts';
import { newSeries } from '../../operator/metrics/series.ts';
import { BackupError } from '../failure.ts';
import type { Archiver } from './archiver.ts';

function registryOf(current: () => Archiver): Registry {
  const { registry, counter, gauge } = newSeries();
  const age = 'A restore from the archive would lose the writes of this many seconds.';
  gauge('apex_backup_age_seconds', age, () => Math.round(current().ageMs) / 1000);
  gauge(
    'apex_backup_diverged',
    'Whether the cluster has gone back to an earlier state, so that nothing is archived.',
    () => Number(current().hasDiverged),
  );
  gauge(
    'apex_backup_buffered_bytes',
    'Bytes of log entries that are not stored in the archive yet.',
    () => current().writer.bufferedBytes,
  );
  counter(
    'apex_backup_gaps_total',
    'Gaps that this process has recorded in the archive.',
    () => current().counts.gaps,
  );
  counter(
    'apex_backup_failures_total',
    'Steps of archiving that failed and were retried.',
    () => current().counts.failures,
  );
  return registry;
}

export async function serveMetrics(
  current: () => Archiver,
  address: Address,
): Promise<http.Server> {
  const registry = registryOf(current);
  const server = http.createServer(async (request, response) => {
    if (request.url?.split('?')[0] !== '/metrics') response.writeHead(404).end('try /metrics\n');
    else response.setHeader('content-type', registry.contentType).end(await registry.metrics());
  });
  // Without a host, Node takes `::` if the kernel has IPv6, and else 0.0.0.0.
  const host = address.host === '::' ? undefined : address.host;
  await once(server.listen(address.port, host), 'listening').catch(({ code }) => {
    throw new BackupError(
      'BAD_FLAG',
      `--metrics cannot listen on ${addressText(address)}: ${code}`,
    );
  });
  return server;
}
