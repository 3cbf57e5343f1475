/** What clients hear from the last node of three. */
import { expect, onTestFinished, test } from 'vitest';
import { ApexClient } from '../../clients/js/apex_kv.mjs';
import { NOBODY } from '../base/units.ts';
import { closeCluster, until } from '../runtime/testing/cluster.ts';
import { stageOfTest } from '../runtime/testing/stage.ts';

const stage = stageOfTest();

test('without a quorum, reads, writes and redirects end with NO_LEADER', async () => {
  await stage.boot(3, { knobs: { requestTimeoutMs: 200 } });
  await stage.settle();
  await closeCluster(stage.members.splice(1));
  const { daemon, listeners } = stage.members[0]!;
  await until(() => daemon.node.state.groups[0]!.raft.leader === NOBODY);
  const open = (redirects: boolean) => {
    const timeouts = { timeoutMs: 60_000, connectTimeoutMs: 30_000, stallTimeoutMs: 30_000 };
    const options = { ...timeouts, attempts: 1, sessions: false, redirects };
    const client = new ApexClient('127.0.0.1', listeners.ports.port, options);
    onTestFinished(() => client.close());
    return client;
  };
  const calls = [open(false).get('k'), open(false).put('k', 'v'), open(true).get('k')];
  const reason = { code: 'NO_LEADER', outcome: 'not-applied' };
  expect(await Promise.allSettled(calls)).toMatchObject(Array(3).fill({ reason }));
});
