/** The metrics of TLS. They exist only on a node that runs with `--tls`. */
import { Counter, Gauge, type Registry } from 'prom-client';
import { CONNECTION_KINDS, type NodeTls } from '../tls/node-tls.ts';
import { REFUSALS } from '../tls/refusal-log.ts';

export function registerTlsMetrics(registry: Registry, tls: NodeTls): void {
  const registers = [registry];
  new Gauge({
    name: 'apex_tls_connections',
    help: 'Open connections, with and without TLS.',
    labelNames: ['kind', 'encrypted'],
    registers,
    collect() {
      for (const kind of CONNECTION_KINDS) {
        this.set({ kind, encrypted: 'true' }, tls.connections(kind, true));
        this.set({ kind, encrypted: 'false' }, tls.connections(kind, false));
      }
    },
  });
  new Counter({
    name: 'apex_tls_refusals_total',
    help: 'Connections, HTTP requests and datagrams refused by the rules of TLS.',
    labelNames: ['reason'],
    registers,
    collect() {
      this.reset();
      for (const reason of REFUSALS) this.inc({ reason }, tls.refusals.total(reason));
    },
  });
  registerCertificateMetrics(registry, tls);
}

function registerCertificateMetrics(registry: Registry, { certificates }: NodeTls): void {
  const registers = [registry];
  new Gauge({
    name: 'apex_tls_certificate_days_left',
    help: 'Days until a certificate in use expires.',
    labelNames: ['certificate'],
    registers,
    collect() {
      this.reset();
      for (const { certificate, daysLeft } of certificates.lifetimes()) {
        this.set({ certificate }, daysLeft);
      }
    },
  });
  new Counter({
    name: 'apex_tls_reloads_total',
    help: 'Times that new certificates or authorities were put to use.',
    registers,
    collect() {
      this.reset();
      this.inc(certificates.reloads);
    },
  });
  new Gauge({
    name: 'apex_tls_reload_failing',
    help: 'Whether the certificate files are invalid, so that older ones stay in use.',
    registers,
    collect() {
      this.set(Number(certificates.problem !== null));
    },
  });
}
