import { existsSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { DEFAULT_SETTINGS } from '../core/settings.ts';
import {
  bootCluster,
  closeCluster,
  isSettled,
  putAndGet,
  until,
} from '../runtime/testing/cluster.ts';
import { folderOfTest } from '../runtime/testing/folders.ts';
import { markSetBack } from '../runtime/testing/set-back.ts';
import { startNode } from './node.ts';

test('a node is ready when it is returned, and stopping it leaves no port and no data', async () => {
  const lines: string[] = [];
  const node = await startNode({ log: (line) => lines.push(line) });
  expect(await putAndGet(node.port, 1)).toEqual(['OK', 'VALUE value 0']);
  expect((await fetch(`${node.httpUrl}/readyz`)).status).toBe(200);
  expect(existsSync(node.dataDir)).toBe(true);
  await Promise.all([node.stop(), node.stop()]);
  await expect(putAndGet(node.port, 1)).rejects.toThrow();
  expect(existsSync(node.dataDir)).toBe(false);
  expect(lines.map((line) => JSON.parse(line).event)).toContain('raft.role');
});

test('a node restarts from its folder', async () => {
  const walDir = folderOfTest();
  const first = await startNode({ walDir });
  await putAndGet(first.port, 3);
  await first.stop();
  await using second = await startNode({ walDir });
  const metrics = await (await fetch(`${second.httpUrl}/metrics`)).text();
  expect(metrics).toMatch(/^apex_store_keys 3$/m);
});

test('a start that fails names the cause and releases its folder', async () => {
  const [walDir, other] = [folderOfTest(), folderOfTest()];
  await using node = await startNode({ walDir });
  await expect(startNode({ walDir })).rejects.toMatchObject({ code: 'DATA_DIR_LOCKED' });
  await expect(startNode({ walDir: other, port: node.port })).rejects.toMatchObject({
    code: 'PORT_TAKEN',
  });
  await (await startNode({ walDir: other })).stop();
});

test('a folder that is marked as an older copy is refused', async () => {
  const walDir = folderOfTest();
  const node = await startNode({ walDir });
  await node.stop();
  markSetBack(node.dataDir);
  await expect(startNode({ walDir })).rejects.toMatchObject({ code: 'STORE_SET_BACK' });
});

/** Returns a folder with three keys at feature level 6, and the node's directory in it. */
async function oldData() {
  const walDir = folderOfTest();
  const knobs = { settings: { ...DEFAULT_SETTINGS, featureLevel: 6 } };
  const members = await bootCluster(walDir, 1, { knobs });
  await until(() => isSettled(members));
  await putAndGet(members[0]!.listeners.ports.port, 3);
  await closeCluster(members);
  return { walDir, path: members[0]!.directory.path };
}

test('old data is refused unchanged, and the error names the option', async () => {
  const { walDir, path } = await oldData();
  writeFileSync(join(path, 'owner'), 'an earlier process');
  const files = () => readdirSync(path).map((name) => [name, statSync(join(path, name)).mtimeMs]);
  const before = files();
  const error = await startNode({ walDir }).catch((thrown) => thrown);
  expect(files()).toEqual(before);
  expect(error.message).toMatch(/^DATA_DIR_TOO_OLD.*raiseLevel: true/);
});

test('with raiseLevel, a node is returned only after the raise, which its log tells', async () => {
  const { walDir } = await oldData();
  const lines: string[] = [];
  await using node = await startNode({ walDir, raiseLevel: true, log: (it) => lines.push(it) });
  expect(lines.join()).toContain('the feature level has risen from 6 to 8');
  expect(await putAndGet(node.port, 1)).toEqual(['OK', 'VALUE value 0']);
});
