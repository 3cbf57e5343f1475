import { expect, onTestFinished, test } from 'vitest';
import { ANONYMOUS } from '../client/access.ts';
import { HOST } from '../runtime/testing/ports.ts';
import { stageOfAll } from '../runtime/testing/stage.ts';
import { ClusterConnection } from './connection.ts';

const stage = stageOfAll(1);

test('a node of this version is fit for a transfer', async () => {
  const nodes = stage.members.map(({ listeners }) => ({ host: HOST, port: listeners.ports.port }));
  const connection = new ClusterConnection(nodes, 60_000, ANONYMOUS);
  onTestFinished(() => connection.close());
  await expect(connection.demandServedLevel('the cluster')).resolves.toBeUndefined();
});
