/** What clients hear from the last node of three. */
import { expect, onTestFinished, test } from 'vitest';
import { NOBODY } from '../base/units.ts';
import { Client } from '../client/client.ts';
import { FLAG, REQUEST } from '../core/protocol/wire.ts';
import { closeCluster, until } from './testing/cluster.ts';
import { stageOfTest } from './testing/stage.ts';

const stage = stageOfTest();

test('without a quorum, reads, writes and redirects end with NO_LEADER', async () => {
  await stage.boot(3, { knobs: { requestTimeoutMs: 200 } });
  await stage.settle();
  await closeCluster(stage.members.splice(1));
  const { daemon, listeners } = stage.members[0]!;
  await until(() => daemon.node.state.groups[0]!.raft.leader === NOBODY);
  const addresses = [{ host: '127.0.0.1', port: listeners.ports.port }];
  const client = new Client({ addresses, timeoutMs: 30_000 });
  onTestFinished(() => client.close());
  const answers = await Promise.all([
    client.call({ command: REQUEST.GET }),
    client.call({ command: REQUEST.PUT }),
    client.call({ command: REQUEST.GET, flags: FLAG.REDIRECT }),
  ]);
  expect(answers).toMatchObject(Array(3).fill({ code: 'NO_LEADER', outcome: 'not-applied' }));
});
