/** Backups, archives and standbys with values that a node receives in pieces. test/system/moving has the larger sizes. */
import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import * as inspect from '../cli/inspect/command.ts';
import { runCaptured } from '../cli/testing/captured.ts';
import { RespConnection } from '../client/resp-connection.ts';
import { SINCE } from '../core/capabilities.ts';
import { logicalBytes } from '../core/engine/totals.ts';
import { USUAL_NAMED } from '../core/named-settings.ts';
import { encodeCommands, textOf, type Word } from '../core/protocol/resp/client.ts';
import { until } from '../runtime/testing/cluster.ts';
import { cutOverFrom } from './standby/switch-over.ts';
import { archiveIn, LoneNode, MemoryPlace } from './testing/backup-stage.ts';
import { start, TIMEOUT_MS } from './testing/standby-stage.ts';
import { planLatest } from './timeline.ts';

const MIB = 1024 * 1024;
const VALUE = randomBytes(17 * MIB);

function connect(node: LoneNode): RespConnection {
  const connection = new RespConnection(node.address(), { timeoutMs: TIMEOUT_MS });
  onTestFinished(() => connection.close());
  return connection;
}

const call = (node: LoneNode, ...words: Word[]) => connect(node).call(...words);

const hasValue = async (node: LoneNode, ...words: Word[]): Promise<boolean> =>
  VALUE.equals((await call(node, ...words)).value ?? new Uint8Array(0));

test('a backup, an archive and a standby may begin among the pieces of a value', async () => {
  const { source, target, follow, differences, miss } = await start(1, 1);
  const [writer, request] = [connect(source), encodeCommands([['SET', 'long', VALUE]])];
  writer.write(request.subarray(0, 5 * MIB));
  const { store } = source.members[0]!.daemon.node.state.groups[0]!;
  await until(() => logicalBytes(store) > 3 * MIB);
  const [place, early] = [new MemoryPlace(), await source.backUp()];
  const archiver = await source.follow(place);
  await follow();
  writer.write(request.subarray(5 * MIB));
  expect(textOf((await writer.read(1))[0]!)).toBe('OK');
  expect(await differences()).toEqual([]);
  expect(await hasValue(target, 'GET', 'long')).toBe(true);
  await archiver.stop();
  await miss(async () => {});

  const [before, after] = [await LoneNode.boot(), await LoneNode.boot()];
  await before.restore(early);
  expect(await before.run('DBSIZE')).toBe(0);
  await after.restore(planLatest(await archiveIn(place)));
  expect(await hasValue(after, 'GET', 'long')).toBe(true);
});

test('a listing of entries has the length of a staged word', async () => {
  const node = await LoneNode.boot();
  await call(node, 'SET', 'long', VALUE);
  await node.client.close();
  await node.stop();
  const { text } = await runCaptured([inspect], ['inspect', node.path, '--from', '1']);
  expect(text).toContain(`SET long <${VALUE.length} bytes>`);
});

test('a standby of several groups gets a large element of a long list, and one that is under way', async () => {
  const named = { ...USUAL_NAMED, redeliverPrefixes: ['jobs'] };
  const node = await LoneNode.boot({ named }, { redeliverMs: 1e7 });
  const { target, progress, sides, follow, caughtUp, ended } = await start(node, 3);
  await node.run(['RPUSH', 'list', ...Array.from({ length: 1000 }, (_, n) => n)]);
  await follow();
  await caughtUp();
  await call(node, 'LSET', 'list', '500', VALUE);
  await call(node, 'RPUSH', 'jobs', VALUE);
  await call(node, 'LPOP', 'jobs');
  await caughtUp();
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  await ended();
  await until(async () => (await target.run('LLEN jobs')) === 1);
  expect(await hasValue(target, 'LINDEX', 'list', '500')).toBe(true);
  expect(await hasValue(target, 'LINDEX', 'jobs', '0')).toBe(true);
});

test('a standby of a lower feature level stops at a large value, and names the key and the limit', async () => {
  const older = await LoneNode.boot({ featureLevel: SINCE.largeValues - 1 });
  const { source, follow, ended } = await start(1, older);
  await follow();
  await call(source, 'HSET', 'wide', 'field', VALUE);
  await expect(ended()).rejects.toThrow(
    /the key wide is too large.* 8MiB \(below feature level 9\)/,
  );
});
