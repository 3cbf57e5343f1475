/**
 * The command lines for a clone (docs/install.md), on free ports. The integration
 * scenario `seed` starts three nodes by hand, and scripts/package/check.ts runs `kv --test`.
 */
import { execSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../scripts/package/run.ts';
import { freePorts } from '../src/runtime/testing/ports.ts';

test('the development cluster, the client and the benchmark run as written', async () => {
  using folder = temporaryFolder();
  const port = await freePorts(3, new Set());
  const env = { ...process.env, APEX_DEV_PORT: `${port}`, APEX_DEV_FOLDER: `${folder.path}/dev` };
  const shell = (line: string): string => execSync(line, { env, encoding: 'utf8', stdio: 'pipe' });
  try {
    shell('./dev-run.sh start');
    const session = 'PUT mykey hello world\\nGET mykey\\nDEL mykey\\n';
    expect(shell(`printf '${session}' | ./build/kv --client 127.0.0.1:${port}`)).toBe(
      'OK\nhello world\nOK\n',
    );
    const bench = `./build/kv --bench 127.0.0.1:${port} --threads 8 --ops 1000`;
    expect(shell(bench)).toMatch(/^all +1000 /m);
    expect(shell(`${bench} | python3 scripts/bench-graph.py`)).toMatch(/[#█]/);
    expect(shell('./dev-run.sh bench --ops 1000')).toMatch(/^all +1000 /m);
    expect(shell('./dev-run.sh logs')).toContain('leader');
  } finally {
    shell('./dev-run.sh clean');
  }
});
