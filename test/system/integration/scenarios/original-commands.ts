/**
 * Runs the original command lines on free ports: three nodes started by hand, and an example session
 * piped to the client at the leader and the followers. test/install/dev-run.tool.test.ts has the other lines.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts, HOST } from '../../../../src/runtime/testing/ports.ts';
import { until } from '../../harness/cluster.ts';
import { isReady, TIMEOUT_MS } from '../../harness/lone-node.ts';
import { LAUNCHER, NodeProcess } from '../../harness/node-process.ts';
import { succeed } from '../../harness/programs.ts';
import { demand } from '../../harness/verdict.ts';
import type { Scenario } from '../scenario.ts';

const EXAMPLE_SESSION = 'PUT mykey hello world\nGET mykey\nDEL mykey\nGET mykey\nPING\nMETRICS\n';
const ANSWERS =
  /^OK\nhello world\nOK\n\(nil\)\nPONG\nops_get=\d+ ops_put=\d+ p99_get=\d+µs p99_put=\d+µs\n$/;

export const originalCommands: Scenario = {
  name: 'seed',
  about: 'the original command lines',
  cluster: 'direct',
  async run({ cluster, load }) {
    await load.restAndVerify();
    const folder = join(cluster.folder, 'seed');
    mkdirSync(folder);
    await threeTerminals(folder);
    return ['three terminals, and --client at leader and followers'];
  },
};

async function threeTerminals(folder: string): Promise<void> {
  const first = await freePorts(3, new Set());
  const members = [1, 2, 3].map((id) => ({ id, port: first + id - 1 }));
  const nodes = members.map(({ id, port }) => {
    const others = members.filter((member) => member.id !== id);
    const peers = others.map((member) => `${HOST}:${member.port}:${member.id}`).join(',');
    const args = ['--id', `${id}`, '--port', `${port}`, '--peers', peers, '--debug'];
    return new NodeProcess(id, args, { logFile: join(folder, `terminal-${id}.log`), folder });
  });
  for (const { id, port } of members) {
    await until(`terminal ${id} is ready`, TIMEOUT_MS, () => isReady(port));
  }
  for (const { port } of members) await runExampleSession(port);
  const ends = await Promise.all(nodes.map((node) => node.end('SIGTERM')));
  const statuses = ends.map(({ status }) => status);
  demand(
    statuses.every((status) => status === 0),
    `the terminals ended with ${statuses}`,
  );
}

async function runExampleSession(port: number): Promise<void> {
  const command = [LAUNCHER, '--client', `${HOST}:${port}`];
  const { output } = await succeed(command, { input: EXAMPLE_SESSION });
  demand(ANSWERS.test(output), `kv --client said ${output}`);
}
