import { expect, onTestFinished, test } from 'vitest';
import { ANONYMOUS } from '../client/access.ts';
import { FEATURE_LEVEL_MAX } from '../core/capabilities.ts';
import { HOST } from '../runtime/testing/ports.ts';
import { stageOfAll } from '../runtime/testing/stage.ts';
import { ClusterConnection } from './connection.ts';

const stage = stageOfAll(1);

test('a node tells its exact feature level', async () => {
  const nodes = stage.members.map(({ listeners }) => ({ host: HOST, port: listeners.ports.port }));
  const connection = new ClusterConnection(nodes, 60_000, ANONYMOUS);
  onTestFinished(() => connection.close());
  expect(await connection.level()).toBe(FEATURE_LEVEL_MAX);
});
