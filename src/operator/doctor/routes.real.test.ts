import { expect, test } from 'vitest';
import { bootCluster, closeCluster, isSettled, until } from '../../runtime/testing/cluster.ts';
import { folderOfTest } from '../../runtime/testing/folders.ts';
import { DOCTOR_PATH } from './routes.ts';
import type { ClusterExamination } from './types.ts';

test('a silent member is listed without an examination', async () => {
  const members = await bootCluster(folderOfTest(), 3, { hasUsualPorts: true });
  const [asked, other, silent] = members;
  try {
    await until(() => isSettled(members));
    await closeCluster([silent!]);
    const response = await fetch(
      `http://127.0.0.1:${asked!.listeners.ports.httpPort}${DOCTOR_PATH}`,
    );
    const found = (await response.json()) as ClusterExamination;
    expect(found.members.at(-1)).toMatchObject({ node: 3, examination: null });
  } finally {
    await closeCluster([asked!, other!]);
  }
});
