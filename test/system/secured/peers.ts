/** The peers' port as an entrance: an admin has added a node, and somebody starts an empty one at its address. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../../src/base/attempt.ts';
import { HOST } from '../../../src/runtime/testing/ports.ts';
import { until } from '../harness/cluster.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import type { Login, Site } from '../harness/site.ts';
import { VALUE } from './entrances.ts';

/** A running node may remove a file at any time. */
const holdsValue = (folder: string): boolean =>
  readdirSync(folder, { recursive: true, withFileTypes: true }).some(
    (it) =>
      it.isFile() && attempt(() => readFileSync(join(it.parentPath, it.name)).includes(VALUE)),
  );

/** Demands that the node gets the value only with `login`. Returns the number of cells. */
export async function demandClosedToPeers(site: Site, login: Login): Promise<number> {
  const { fixture } = site;
  const [port, folder] = [await fixture.port(), fixture.emptyFolder()];
  // A learner does not count in the quorum, so the cluster serves whatever becomes of it.
  await site.kv(['member', 'add', '2', `${HOST}:${port}`, '--learner', '--no-wait'], { login });
  const own = ['--id', '2', '--port', `${port}`, '--wal-dir', folder];
  const serve = (...flags: string[]) =>
    fixture.start([LAUNCHER, 'serve', ...own, '--join', site.nodes, ...flags]);
  const stranger = serve();
  await stranger.untilSaid(/PEER_SECRET_NEEDED/);
  await stranger.end('SIGTERM');
  assert.equal(holdsValue(folder), false, 'an empty node without a login has the value');
  const file = fixture.write(`join-${port}.password`, login.password);
  const member = serve('--join-user', login.user, '--join-password-file', file);
  await until('an empty node with a login has the value', PATIENCE_MS, async () =>
    holdsValue(folder),
  );
  await member.kill();
  return 1;
}
