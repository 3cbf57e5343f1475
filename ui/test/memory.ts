/** The page Memory, and `kv memory` beside it. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { Page } from 'playwright-core';
import { changeSettings } from '../../test/system/harness/settings.ts';
import { button, checkView, run, type Site, see, textOf, until } from './browser.ts';

const MARKUP = '<img src=x onerror=alert(1)>';

const prefixRow = (page: Page, name: string) =>
  page
    .getByLabel('Table of prefixes')
    .getByRole('row')
    .filter({
      has: page.getByRole('link', { name, exact: true }),
    });

/** A shop with sessions, cached pages, carts and queues. */
async function fillShop({ client }: Site): Promise<void> {
  const text = (bytes: number): string => 'x'.repeat(bytes);
  const many = (count: number, commandOf: (at: number) => (string | number)[]) =>
    client.callAll(Array.from({ length: count }, (_, at) => commandOf(at)));
  await client.call(['FLUSHALL']);
  await many(400, (at) => ['SET', `cache:page:/product-${at}`, text(3000), 'EX', 3600]);
  await many(500, (at) => ['SET', `cache:price:${at}`, text(900), 'EX', 3600]);
  await many(200, (at) => ['SADD', `cache:related:${at}`, text(500), text(600)]);
  await many(900, (at) => ['SET', `session:${at}`, text(700), 'EX', 3600]);
  await many(800, (at) => ['HSET', `user:${at}:profile`, 'name', text(20), 'about', text(700)]);
  await many(300, (at) => ['ZADD', `user:${at}:wishes`, at, text(300)]);
  await many(600, () => ['RPUSH', 'queue:mail:waiting', text(800)]);
  await many(300, () => ['XADD', 'queue:orders:events', '*', 'order', text(900)]);
  await many(500, (at) => ['ZADD', 'ranking:weekly', at, `${at}${text(300)}`]);
}

export function memoryTests(site: Site): void {
  const { client, cluster } = site;
  before(() => fillShop(site));
  after(() => client.call(['FLUSHALL']));

  test('it shows prefixes, types and the largest keys as text, like kv memory, and looks inside', async () => {
    await site.visit(async (page) => {
      await page.goto(site.url(2, 'memory'));
      await until(async () => {
        await button(page, 'Refresh').click();
        await see(page, 'All keys were read');
        return (await prefixRow(page, 'ranking:').count()) === 1;
      });
      assert.match(
        await textOf(prefixRow(page, 'session:')),
        /^session:6\d\d KiB 1\d %6\d\d KiB 1\d %9000 %$/,
      );
      await checkView(page, 'memory');
      const table = await run(
        'src/main.ts',
        'memory',
        '--http',
        cluster.httpAddress(1),
        '-o',
        'table',
      );
      assert.match(
        table,
        /session:\* +68\d\.\d KiB +1\d % +6\d\d\.\d KiB +1\d % +900 +0 % +string 100 %/,
      );
      assert.match(table, /LARGEST KEYS.*\n +0 +queue:mail:waiting +[\d.]+ KiB +list +no/);

      await page.locator('.treemap a', { hasText: 'queue:' }).click({ position: { x: 9, y: 9 } });
      await prefixRow(page, 'database 0 queue:').waitFor();
      await page.getByRole('link', { name: 'queue:orders:events' }).click();
      await see(page, 'Stream · 300 entries');

      await client.put(`${MARKUP}:\x1b[1m`, Buffer.alloc(2_000_000), { db: 5 });
      await page.goto(site.url(2, 'memory'));
      await until(async () => {
        await button(page, 'Refresh').click();
        await see(page, 'All keys were read');
        return (await prefixRow(page, `${MARKUP}:`).count()) === 1;
      });
      await page.locator('.treemap b', { hasText: 'database 5' }).waitFor();
      await see(page, `"${MARKUP}:\\u{1b}[1m"`);
      assert.equal(await page.locator('main img').count(), 0);
      await client.call(['FLUSHDB'], { db: 5 });
    });
  });

  test("it shows each node's memory by purpose", () =>
    site.visit(async (page) => {
      await page.goto(site.url(2, 'memory'));
      const table = page.getByLabel("Table of the nodes' memory");
      await until(async () => (await table.locator('.mix').count()) === cluster.ids.length);
      await see(page, /(quota|memory|disk), \d+ % of /);
      const cells = await table.getByRole('row').last().getByRole('cell').allTextContents();
      const [resident, , ...parts] = cells.map((it) => Number(/^(.+) MiB$/.exec(it)?.[1] ?? 0));
      assert(parts[0]! > 4, `the shop's data is missing in ${cells}`);
      const sum = parts.reduce((all, part) => all + part);
      assert(Math.abs(sum - resident!) < 5, `the parts do not add up in ${cells}`);
    }));

  test('it names a search index, and shows what is in memory and on disk', async (t) => {
    await client.call('FT.CREATE people PREFIX 1 user: SCHEMA name TAG'.split(' '));
    t.after(() => client.call(['FT.DROPINDEX', 'people']));
    await site.visit(async (page) => {
      await page.goto(site.url(2, 'memory'));
      const indexes = page.getByLabel('Table of the largest search indexes');
      await indexes.getByRole('row', { name: /^people [\d.]+ (Ki)?B$/ }).waitFor();
      const data = page.getByLabel('Table of the data in memory and on disk');
      await data
        .getByRole('row', { name: /^2 \w+, .* [\d.]+ MiB [\d.]+ ([KM]i)?B 0 B 0 B/ })
        .waitFor();
      await indexes.getByRole('link', { name: 'people' }).click();
      await see(page, '800 matches');
    });
  });

  test('a part of the keys gives an estimate that says so, and Stop ends the reading', () =>
    site.visit(async (page) => {
      // A store of this size has one page. So the first starts at three quarters of the hashes, and claims a quarter.
      const held = Promise.withResolvers<void>();
      await page.route(/\/memory\?/, async (route) => {
        const url = route.request().url();
        const isFirst = url.includes('cursor=0&');
        if (!isFirst) await held.promise;
        const response = await route.fetch({
          url: url.replace(/cursor=\d+/, `cursor=${3 * 2 ** 30}`),
        });
        const json = { ...(await response.json()), covered: isFirst ? 0.25 : 0.5, cursor: '1' };
        await route.fulfill({ response, json });
      });
      await page.goto(site.url(2, 'memory'));
      await see(page, 'Estimated from a sample: 25 % of the keys');
      assert.equal(await page.getByLabel('Keys read').getAttribute('value'), '0.25');
      await button(page, 'Stop').click();
      held.resolve();
      await button(page, 'Read more').waitFor();
      await see(page, /^≈ [\d.]+ MiB$/);
      await checkView(page, 'memory-sample');
      await page.unrouteAll();
    }));

  test('it shows the settings of eviction, the evicted keys and the hit ratio', async (t) => {
    t.after(() => changeSettings(cluster, { maxmemory: 0, maxmemoryPolicy: 'noeviction' }));
    await site.visit(async (page) => {
      await page.goto(site.url(2, 'memory'));
      await see(page, 'a full store refuses writes');
      const scope = { maxmemoryPolicy: 'allkeys-lru', maxmemoryPrefixes: ['cache:'] };
      await changeSettings(cluster, { ...scope, maxmemory: 4 * 2 ** 20 });
      await see(page, 'keys with the prefix cache:');
      await see(page, '4 MiB maxmemory');
      await see(page, /Fillmaxmemory [1-9]\d* % full/);
      await see(page, /Evicted keys[1-9][\d,]* /);
      await Promise.all(['session:1', 'session:none'].map((key) => client.get(key)));
      await see(page, /^50\.0 % in the last/);
      await checkView(page, 'memory-eviction');
    });
  });
}
