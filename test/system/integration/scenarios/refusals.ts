/**
 * User errors. For each, the node reports the code, the cause and the remedy, and exits with the
 * code's status. Oversized requests are refused with their codes too.
 */
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ErrorCode } from '../../../../src/base/errors.ts';
import type { RequestView } from '../../../../src/core/protocol/client.ts';
import { textOf } from '../../../../src/core/protocol/resp/client.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../../../src/core/types.ts';
import { freePort } from '../../../../src/runtime/testing/ports.ts';
import type { Cluster } from '../../harness/cluster.ts';
import { connect, putView, StandaloneNodes } from '../../harness/lone-node.ts';
import { ask, connect as connectRedis } from '../../harness/redis-server.ts';
import { eventually } from '../../harness/repeat.ts';
import { demand } from '../../harness/verdict.ts';
import type { Scenario } from '../scenario.ts';

export const refusals: Scenario = {
  name: 'refusals',
  about: 'user errors, each with its code and remedy',
  cluster: 'direct',
  async run({ cluster, load }) {
    await load.restAndVerify();
    const folder = join(cluster.folder, 'refusals');
    mkdirSync(folder);
    const standalone = new StandaloneNodes(folder);
    await refuseDirectories(standalone, cluster);
    await refusePorts(standalone, cluster);
    await refuseSizes(standalone, cluster);
    return [`refused as documented: ${standalone.reported.join(', ')}`];
  },
};

async function refuseDirectories(standalone: StandaloneNodes, cluster: Cluster): Promise<void> {
  const { folder } = standalone;
  const port = `${await freePort(new Set())}`;

  const file = join(folder, 'file');
  writeFileSync(file, '');
  const inFile = standalone.start(1, ['--port', port, '--wal-dir', file]);
  await standalone.ends(inFile, 'DATA_DIR_UNWRITABLE');

  const locked = standalone.start(1, ['--port', port, '--wal-dir', cluster.folder]);
  await standalone.ends(locked, 'DATA_DIR_LOCKED');

  // The node writes during the copy, but only the identity file matters.
  cpSync(cluster.directory(1), join(folder, 'apex-9'), { recursive: true });
  const foreign = standalone.start(9, ['--port', port, '--wal-dir', folder]);
  await standalone.ends(foreign, 'DATA_DIR_FOREIGN');

  rmSync(join(folder, 'apex-9', 'identity'));
  const nameless = standalone.start(9, ['--port', port, '--wal-dir', folder]);
  await standalone.ends(nameless, 'DATA_DIR_FOREIGN');
}

/** Starts a node on another node's client port, then on its HTTP port. */
async function refusePorts(standalone: StandaloneNodes, cluster: Cluster): Promise<void> {
  const { port } = cluster.member(1);
  for (const taken of [port, port + 2000]) {
    const node = standalone.start(8, ['--port', `${taken}`, '--wal-dir', standalone.folder]);
    await standalone.ends(node, 'PORT_TAKEN');
  }
}

async function refuseSizes(standalone: StandaloneNodes, cluster: Cluster): Promise<void> {
  const limitValues = (size: string) =>
    ask(cluster.address(2), 'CONFIG', 'SET', 'proto-max-bulk-len', size);
  await limitValues('8mb');
  // A follower may apply the change after its reply. It answers a pattern from its own replica.
  const redis = connectRedis(cluster.address(2));
  await eventually(async () => {
    const { items } = await redis.call('CONFIG', 'GET', 'proto-max-bulk-*');
    demand(textOf(items[1]!) === `${VALUE_BYTES_MAX}`, 'node 2 lacks the new limit');
  }).finally(() => redis.close());
  const connection = await connect(cluster.member(2).port);
  const requests: [ErrorCode, Partial<RequestView>][] = [
    ['KEY_TOO_LARGE', { key: new Uint8Array(KEY_BYTES_MAX + 1) }],
    ['VALUE_TOO_LARGE', { key: new Uint8Array(1), value: new Uint8Array(VALUE_BYTES_MAX + 1) }],
  ];
  for (const [code, parts] of requests) {
    const answer = await connection.request(putView(parts));
    const outcome = answer.kind === 'failure' ? answer.code : answer.kind;
    demand(outcome === code, `not ${code} but ${outcome}`);
    standalone.reported.push(code);
  }
  connection.close();
  await limitValues('512mb');
}
