/** Whatever would stop a switch-over, the importer and the standby's status say earlier. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { DATA_TYPES } from '../../core/apply/features.ts';
import { SERVED_LEVEL_MIN } from '../../core/capabilities.ts';
import { SEARCH_DECLARATIONS } from '../../core/features/search/holding.ts';
import { USUAL_NAMED } from '../../core/named-settings.ts';
import { standbyOf } from '../../operator/standby/own-view.ts';
import { standbyTroubleOf } from '../../operator/standby/view.ts';
import { until } from '../../runtime/testing/cluster.ts';
import { LoneNode, Transcript } from '../testing/backup-stage.ts';
import { beforeChange, numbers, start, TIMEOUT_MS } from '../testing/standby-stage.ts';
import { cutOverFrom, promote } from './switch-over.ts';

const viewOf = (node: LoneNode) => standbyOf(node.members[0]!.daemon.node.state)!;
const textsAt = (node: LoneNode): string =>
  (viewOf(node).obstacles ?? []).map(({ text }) => text).join();

const spreading = () =>
  LoneNode.boot({ groupCount: 3, named: { ...USUAL_NAMED, spreadPrefixes: 'cache:' } });

async function withShrunkIndex() {
  const stage = await start(1, await spreading());
  await stage.source.run('FT.CREATE каталог SCHEMA t TAG', 'HSET cache:1 t red');
  await stage.follow();
  return stage;
}

test('an index that loses keys is named at once, and only its flag allows the switch-over', async () => {
  const { source, target, sides, progress, ended } = await withShrunkIndex();
  expect(progress.lines.join()).toMatch(
    /refused without --allow-missing search-indexes: the search index/,
  );
  await until(() => viewOf(target).reportAgeMs !== null);
  expect(textsAt(target)).toMatch(/каталог.* has no prefix/);
  expect(standbyTroubleOf(viewOf(target))?.code).toBe('STANDBY_UNFIT');
  await expect(cutOverFrom(sides, new Transcript().account, TIMEOUT_MS)).rejects.toThrow(
    /search indexes \(1\)/,
  );
  expect(await source.run('SET still open')).toBe('OK');
  const accepting = new Transcript();
  accepting.account.allow([SEARCH_DECLARATIONS]);
  await cutOverFrom(sides, accepting.account, TIMEOUT_MS);
  await ended();
});

test('a promotion opens a standby with a gap, and fails afterwards', async () => {
  const { target, sides, ended } = await withShrunkIndex();
  await expect(promote({ ...sides, isForced: false }, new Transcript().account)).rejects.toThrow(
    /search indexes \(1\).* takes writes all the same/,
  );
  await ended();
  expect(await target.run('SET k v')).toBe('OK');
});

test('a promotion fails afterwards if the standby will evict keys that its source has kept', async () => {
  const { source, target, sides, follow, ended } = await start(1, 1);
  await source.run('SETTINGS SET maxmemory-policy allkeys-lru', `SET k ${'v'.repeat(9000)}`);
  await follow();
  await target.run('SETTINGS SET cache-size 4096');
  await expect(promote({ ...sides, isForced: true }, new Transcript().account)).rejects.toThrow(
    /keys .* takes writes all the same/,
  );
  await ended();
});

test('an importer that looks during a promotion ends without an error', async () => {
  const { sides, follow, ended } = await start(1, 1);
  await follow();
  // The importer looks at its standby twice a second, and again a second after it was locked out.
  beforeChange(sides.fence, 'PROMOTE', () => sleep(2500));
  await promote({ ...sides, isForced: true }, new Transcript().account);
  await expect(ended()).resolves.toBeUndefined();
});

test('a gap ends with its cause', async () => {
  const { source, target, follow, caughtUp } = await start(1, 3);
  await source.lease('lock', ...numbers(20).map((n) => `k${n}`));
  await follow();
  expect(textsAt(target)).toMatch(/another group than their lease/);
  await source.run('DEL lock');
  await caughtUp();
  expect(textsAt(target)).toBe('');
});

test('a restore refuses an index that would lose keys, before it closes the cluster', async () => {
  const [source, target] = [await LoneNode.boot(), await spreading()];
  await source.run('FT.CREATE all SCHEMA t TAG');
  await expect(target.restore(await source.backUp())).rejects.toThrow(/all has no prefix/);
  expect(await target.run('SET k v')).toBe('OK');
});

test('an idle standby tells of weaker settings, and of an index without room', async () => {
  const small = await LoneNode.boot({ quotaBytes: 64 * 1024, durability: 'unsafe' });
  const { source, target, sides, follow } = await start(1, small);
  const text = (n: number) =>
    numbers(50)
      .map((word) => `w${n + word}`)
      .join(' ');
  await source.run('FT.CREATE texts SCHEMA t TEXT');
  await source.client.callAll(numbers(150).map((n) => ['HSET', `k${n}`, 't', text(n)]));
  await follow();
  await until(() => /kv config set quota.*durability/.test(textsAt(target)));
  await expect(cutOverFrom(sides, new Transcript().account, TIMEOUT_MS)).rejects.toThrow(
    /search indexes \(1\)/,
  );
});

test('every served level holds every type, so that no tool needs to ask its target', () => {
  expect(DATA_TYPES.filter(({ level }) => level > SERVED_LEVEL_MIN)).toEqual([]);
});
