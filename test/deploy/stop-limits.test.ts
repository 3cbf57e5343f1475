/** A service manager must not kill a node that is still stopping by itself. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { STOP_WITHIN_MS } from '../../src/cli/serve.ts';
import { stretched } from '../../src/node/replicas/timeouts.ts';

test.each([
  ['deploy/systemd/apex-kv.service', /^TimeoutStopSec=(\d+)$/m],
  ['deploy/kubernetes/apex-kv.yaml', /terminationGracePeriodSeconds: (\d+)$/m],
  ['docker-compose.yml', /stop_grace_period: (\d+)s$/m],
])('%s allows for a stop at the longest election timeout', (path, pattern) => {
  const text = readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
  const limitMs = 1000 * Number(pattern.exec(text)?.[1]);
  expect(limitMs).toBeGreaterThan(stretched(STOP_WITHIN_MS, { electionTimeoutMs: 5000 }));
});
