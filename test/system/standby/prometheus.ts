/** A real Prometheus with the shipped alerts, which scrapes a closed cluster. */
import { join } from 'node:path';
import { HOST } from '../../../src/runtime/testing/ports.ts';
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { REPOSITORY } from '../harness/programs.ts';

interface Answer {
  readonly data: { readonly result: readonly unknown[] };
}

/** Returns a function that tells whether a query has a result. */
export async function startPrometheus(fixture: Fixture, cluster: Cluster, adminPassword: string) {
  const job = {
    job_name: 'apex-kv-west',
    scheme: 'https',
    tls_config: { ca_file: cluster.authority.ca },
    basic_auth: { username: 'admin', password: adminPassword },
    static_configs: [{ targets: cluster.ids.map((id) => cluster.httpAddress(id)) }],
  };
  const config = {
    global: { scrape_interval: '5s', evaluation_interval: '1s' },
    rule_files: [join(REPOSITORY, 'deploy/prometheus/alerts.yml')],
    scrape_configs: [job],
  };
  fixture.write('prometheus.yml', JSON.stringify(config));
  const address = `${HOST}:${await fixture.port()}`;
  const flags = ['--config.file=prometheus.yml', '--storage.tsdb.path=series', '--log.level=error'];
  fixture.start(['prometheus', ...flags, `--web.listen-address=${address}`], {
    cwd: fixture.folder,
  });
  return async (query: string): Promise<boolean> => {
    const url = `http://${address}/api/v1/query?${new URLSearchParams({ query })}`;
    const answer = await fetch(url).catch(() => null);
    return answer?.ok === true && ((await answer.json()) as Answer).data.result.length > 0;
  };
}
