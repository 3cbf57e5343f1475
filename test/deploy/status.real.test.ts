/** `kv status` with the addresses of only some members, and after a lost quorum. */
import { expect, onTestFinished, test } from 'vitest';
import type { NodeStatus } from '../../src/cli/status.ts';
import { removeDirectory, temporaryDirectory } from '../../src/runtime/testing/cluster.ts';
import { Cluster, until } from '../system/harness/cluster.ts';
import { KV, kv } from './node.ts';

test('every member is shown once, and only the given ones decide the exit status', async () => {
  const folder = await temporaryDirectory();
  onTestFinished(() => removeDirectory(folder));
  const cluster = await Cluster.boot({ name: 'status', folder }, false, [KV, KV, KV]);
  onTestFinished(() => cluster.close());
  /** The members know each other by IP address. Asks until the result `isFinal`. */
  const status = async (ids: number[], isFinal: (rows: NodeStatus[]) => boolean) => {
    const nodes = ids.map((id) => `localhost:${cluster.address(id).port}`).join(',');
    let found = { exit: null as unknown, rows: [] as NodeStatus[] };
    await until('the status', 100_000, async () => {
      const { status, stdout } = await kv('status', nodes, '-o', 'json', '--timeout', '1m').ended;
      found = { exit: status, rows: JSON.parse(stdout) };
      return isFinal(found.rows);
    });
    return found;
  };
  const areTwoReady = (rows: NodeStatus[]) =>
    rows.filter((it) => it.state === 'ready').length === 2;

  await cluster.end(3, 'SIGTERM');
  expect(await status([1], areTwoReady)).toMatchObject({
    exit: 0,
    rows: [
      { node: 1, isGiven: true, state: 'ready' },
      { node: 2, isGiven: false, state: 'ready', keys: 0, address: cluster.httpAddress(2) },
      { node: 3, isGiven: false, state: 'unreachable' },
    ],
  });
  expect(await status([1, 3], areTwoReady)).toMatchObject({
    exit: 9,
    rows: [{ node: 1 }, { isGiven: true, state: 'unreachable' }, { node: 2 }],
  });

  await cluster.end(2, 'SIGKILL');
  const { exit, rows } = await status([1], ([own]) => /QUORUM_LOST/.test(own!.notes.join()));
  expect([exit, ...rows.map(({ state }) => state)]).toEqual([
    9,
    'not ready',
    'unreachable',
    'unreachable',
  ]);
  expect(rows[0]!.notes).toContainEqual(expect.stringMatching(/^quorum: no leader for \d+ ms$/));
});
