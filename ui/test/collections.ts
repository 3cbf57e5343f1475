/** The viewer and the editor of each type of collection. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Page } from 'playwright-core';
import { button, checkView, type Site, see, textOf, until } from './browser.ts';
import { enter } from './console.ts';

const MARKUP = '<img src=x onerror="document.title=1">';
const DB = { db: 5 };
const { APEX_UI_SHOTS } = process.env;

const text = (page: Page) => page.getByRole('textbox', { name: 'Value as text' });
const line = (page: Page, name: string) => page.getByRole('textbox', { name, exact: true });
const link = (page: Page, name: string) => page.getByRole('link', { name, exact: true });
const rows = (page: Page) => page.locator('.elements tbody tr');
const times = <Item>(length: number, make: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => make(at));

/** These views are like one that is checked, so only the pictures need them. */
const picture = (page: Page, view: string) => (APEX_UI_SHOTS ? checkView(page, view) : null);

async function erase(page: Page, what: string): Promise<void> {
  await button(page, `Delete ${what}`).click();
  await button(page, `Delete the ${what}`).click();
}

export function collectionTests(site: Site): void {
  const call = (...words: (string | number | Buffer)[]) => site.client.call(words, DB);
  const open = (page: Page, key: string) => page.goto(site.url(2, `keys?db=5&key=${key}`));

  test('a key of each type is created, and the list shows its type, size and TTL', () =>
    site.visit(async (page) => {
      await page.goto(site.url(2, 'keys?db=5'));
      for (const type of ['Hash', 'List', 'Set', 'Sorted set', 'Stream']) {
        await link(page, 'New key').click();
        await page.getByLabel('Name of the new key').fill(`new ${type}`);
        await page.getByLabel('Type', { exact: true }).selectOption(type);
        if (type === 'Hash' || type === 'Stream') await line(page, 'Name').fill('city');
        if (type === 'Sorted set') await line(page, 'Score').fill('-2.5');
        await text(page).fill('Zürich');
        await page.getByLabel('Time to live').selectOption('Expires in days');
        if (type === 'Stream') await picture(page, 'collection-new');
        await button(page, 'Save').click();
        await see(page, `${type} · 1 `);
      }
      const facts = page.locator('.list li', { hasText: 'new Sorted set' }).locator('small');
      await until(async () => /^zset,1,(59|60) d$/.test(`${await facts.allInnerTexts()}`));
      assert.equal(await call('ZSCORE', 'new Sorted set', 'Zürich'), -2.5);
      assert.equal(await call('HGET', 'new Hash', 'city'), 'Zürich');
      await page.getByLabel('Time to live').selectOption('Never expires');
      await button(page, 'Save expiry').click();
      await until(async () => (await call('TTL', 'new Stream')) === -1);
      await button(page, 'Delete').click();
      await button(page, 'Delete the key').click();
      await page.locator('.keys:not(.editing)').waitFor();
      assert.equal(await site.client.count(DB), 4);
      await call('FLUSHDB');
    }));

  test('a collection that has changed since it was loaded is not deleted', () =>
    site.visit(async (page) => {
      const eraseKey = async (): Promise<void> => {
        await button(page, 'Delete').click();
        await button(page, 'Delete the key').click();
      };
      await call('RPUSH', 'jobs', 'seen');
      await open(page, 'jobs');
      await rows(page).first().waitFor();
      await call('RPUSH', 'jobs', 'unseen');
      await eraseKey();
      await page.getByText('The key was not deleted').waitFor();
      assert.equal(await call('LLEN', 'jobs'), 2);
      await button(page, 'Keep it').click();
      await rows(page).nth(1).waitFor();
      await eraseKey();
      await until(async () => (await call('EXISTS', 'jobs')) === 0);
    }));

  test('a large list is paged, and one of many equal elements is edited or removed', () =>
    site.visit(async (page) => {
      await call(
        'RPUSH',
        'jobs:waiting',
        ...times(1200, (at) => `{"job":"resize","try":${at % 3}}`),
      );
      await open(page, 'jobs:waiting');
      await button(page, 'Next elements').click();
      await see(page, 'Page 2');
      await picture(page, 'collection-list');
      await rows(page).nth(1).getByRole('button').click();
      await erase(page, 'element');
      await see(page, '1,199 elements');
      const around = (await call('LRANGE', 'jobs:waiting', 50, 51)) as string[];
      assert.deepEqual(
        around.map((job) => JSON.parse(job).try),
        [2, 1],
      );
      await page.getByLabel('Go to an index').fill('1198');
      await page.keyboard.press('Enter');
      await until(async () => (await rows(page).count()) === 1);
      await rows(page).getByRole('button').click();
      await button(page, 'Text').click();
      await text(page).fill('last');
      await button(page, 'Save').click();
      await button(page, 'last').waitFor();
      assert.equal(await call('LINDEX', 'jobs:waiting', -1), 'last');
    }));

  test('a stream shows its newest entries and its groups, and a sorted set its ranks', () =>
    site.visit(async (page) => {
      const entry = (at: number) => ['order', 4000 + at, 'state', at % 3 ? 'paid' : 'shipped'];
      const adding = times(70, (at) => [
        'XADD',
        'orders',
        `${1_790_000_000_000 + 977 * at}-0`,
        ...entry(at),
      ]);
      const names = ['ada', 'grace', 'edsger', 'barbara', 'leslie'];
      await site.client.callAll(
        [
          ...adding,
          ['XGROUP', 'CREATE', 'orders', 'billing', 0],
          ['XREADGROUP', 'GROUP', 'billing', 'ada', 'COUNT', 7, 'STREAMS', 'orders', '>'],
          ['ZADD', 'scores', ...names.flatMap((name, at) => [1000 - 37.5 * at, name])],
          ['SADD', 'tags', ...names],
          ...names.map((name, at) => [
            'SET',
            `session:${name}`,
            name.repeat(90),
            'EX',
            900 * (at + 1),
          ]),
          ...names.map((name, at) => ['HSET', `user:${at + 1}`, 'name', name, 'plan', 'team']),
        ],
        DB,
      );
      await open(page, 'orders');
      await until(async () => (await rows(page).count()) === 50);
      await page.locator('.list li', { hasText: 'orders' }).getByText('stream').waitFor();
      await checkView(page, 'collection-stream');
      await button(page, 'Groups').click();
      assert.match(await textOf(rows(page)), /^billing1763/);
      await picture(page, 'collection-groups');
      await button(page, 'Entries').click();
      await rows(page).first().getByRole('button').click();
      assert.equal(await textOf(page.getByLabel('Value as text')), '4069');
      await picture(page, 'collection-entry');
      await erase(page, 'entry');
      await see(page, '69 entries');
      await link(page, 'scores').click();
      await button(page, 'leslie').click();
      await line(page, 'Score').fill('inf');
      await button(page, 'Save').click();
      await until(async () => (await textOf(rows(page).last())) === '4leslieinf');
      await picture(page, 'collection-zset');
      await site.client.call(['HEXPIRE', 'user:1', 7200, 'FIELDS', 1, 'plan'], DB);
      await open(page, 'user:1');
      await rows(page)
        .filter({ hasText: /^planteamexpires in/ })
        .waitFor();
      await picture(page, 'collection-hash');
    }));

  test('a blocking command waits in the console until an element comes', () =>
    site.visit(async (page) => {
      await page.goto(site.url(2, 'console'));
      assert.equal(await enter(page, 'BLPOP waited-for 0'), 'waiting…');
      await button(page, 'Stop').waitFor();
      await site.client.call(['RPUSH', 'waited-for', 'the job']);
      await see(page, '2) the job');
    }));

  test('markup, odd bytes and long fields stay text, and an edit never overwrites a change', () =>
    site.visit(async (page) => {
      const odd = Buffer.of(0xff, 0x0a);
      const long = 'é'.repeat(200_000);
      await call('HSET', 'odd', MARKUP, MARKUP, odd, '\x1b[2J', `x${long}`, long, '', '');
      await call('HSET', 'odd', ...times(3000, (at) => [`field ${at}`, at]).flat());
      await open(page, 'odd');
      const find = async (pattern: string, name: string | RegExp) => {
        await page.getByLabel('Find fields').fill(pattern);
        await page.keyboard.press('Enter');
        await until(async () => (await page.locator('.draft[aria-busy=true]').count()) === 0);
        await page.getByRole('button', { name }).click();
      };
      await find('[^f]*', MARKUP);
      await button(page, 'Back').click();
      await rows(page).first().waitFor();
      assert.equal(await page.locator('main img').count(), 0);
      await picture(page, 'collection-odd');
      await button(page, '"\\xff\\n"').click();
      await page
        .getByLabel('Upload')
        .setInputFiles({ name: 'a', mimeType: 'text/plain', buffer: odd });
      await button(page, 'Save').click();
      await page.getByRole('button', { name: /^xé+… 391 KiB$/ }).click();
      await erase(page, 'field');
      await see(page, '3,003 fields');
      assert.deepEqual(await site.client.call(['HGET', 'odd', odd], { ...DB, raw: true }), odd);
      await find('d 2999', 'field 2999');
      await text(page).fill('mine');
      await call('HSET', 'odd', 'field 2999', 'theirs');
      await button(page, 'Save').click();
      await see(page, 'The element was changed');
      await checkView(page, 'collection-conflict');
      assert.equal(await call('HGET', 'odd', 'field 2999'), 'theirs');
      await call('FLUSHDB');
    }));
}
