/** The metrics of TLS. They exist only on a node that runs with `--tls`. */

import { CONNECTION_KINDS, type NodeTls } from '../../runtime/tls/node-tls.ts';
import { REFUSALS } from '../../runtime/tls/refusal-log.ts';
import { each, type Series } from './series.ts';

export function registerTlsMetrics({ counter, gauge }: Series, tls: NodeTls): void {
  const { certificates } = tls;
  gauge('apex_tls_connections', 'Open connections, with and without TLS.', () =>
    CONNECTION_KINDS.flatMap((kind) => [
      { labels: { kind, encrypted: 'true' }, value: tls.connections(kind, true) },
      { labels: { kind, encrypted: 'false' }, value: tls.connections(kind, false) },
    ]),
  );
  counter(
    'apex_tls_refusals_total',
    'Connections, HTTP requests and datagrams refused by the rules of TLS.',
    () => each('reason', REFUSALS, (reason) => tls.refusals.total(reason)),
  );
  gauge('apex_tls_certificate_days_left', 'Days until a certificate in use expires.', () =>
    certificates
      .lifetimes()
      .map(({ certificate, daysLeft }) => ({ labels: { certificate }, value: daysLeft })),
  );
  counter(
    'apex_tls_reloads_total',
    'Times that new certificates or authorities were put to use.',
    () => certificates.reloads,
  );
  gauge(
    'apex_tls_reload_failing',
    'Whether the certificate files are invalid, so that older ones stay in use.',
    () => certificates.problem !== null,
  );
}
