/** Saving, deleting, renaming and watching keys that other clients change meanwhile. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import type { Page } from 'playwright-core';
import { button, checkView, type Site, see, textOf, until } from './browser.ts';

const DB = { db: 6 };

const text = (page: Page) => page.getByRole('textbox', { name: 'Value as text' });
const panes = (page: Page) =>
  Promise.all(['Your value', 'The value in the store'].map((it) => textOf(page.getByLabel(it))));

export async function editMember(page: Page, name: string, json: string): Promise<void> {
  await button(page, `Edit "${name}"`).first().click();
  await page.getByLabel('Value as JSON').fill(json);
  await button(page, 'Apply').click();
}

export async function save(page: Page, name = 'Save'): Promise<void> {
  await button(page, name).click();
  await see(page, '· saved');
}

export async function rename(page: Page, name: string): Promise<void> {
  await button(page, 'Rename').click();
  await page.getByLabel('New name').fill(name);
  await button(page, 'Rename the key').click();
  await page.getByRole('heading', { name, exact: true }).waitFor();
}

export function busyKeyTests(site: Site): void {
  const call = (...words: (string | number)[]) => site.client.call(words, DB);
  const open = (page: Page, key: string) => page.goto(site.url(2, `keys?db=6&key=${key}`));
  after(() => call('FLUSHDB'));

  /** Repeats a command without a pause while `work` runs. Returns how often it was applied. */
  async function repeating(words: (string | number)[], work: () => Promise<void>) {
    let [count, isWanted] = [0, true];
    const writers = [1, 2].map(async () => {
      for (; isWanted; count++) await call(...words);
    });
    await work().finally(() => {
      isWanted = false;
    });
    await Promise.all(writers);
    return count;
  }

  test('a member and the expiry of a busy document are saved, and its counter loses nothing', () =>
    site.visit(async (page) => {
      await call('JSON.SET', 'doc', '$', '{"views":0,"title":"Old","tags":[]}');
      await open(page, 'doc');
      await editMember(page, 'title', '"New"');
      await button(page, 'Text').click();
      await text(page).fill((await text(page).inputValue()).replace('"tags": []', '"by me": 1'));
      let views = await repeating(['JSON.NUMINCRBY', 'doc', '$.views', 1], () => save(page));
      await page.getByLabel('Time to live').selectOption('Expires in hours');
      views += await repeating(['JSON.NUMINCRBY', 'doc', '$.views', 1], () => save(page));
      assert.equal(await call('JSON.GET', 'doc'), `{"views":${views},"title":"New","by me":1}`);
      assert(((await call('TTL', 'doc')) as number) > 3600);
    }));

  test('a conflict shows where the values differ, and Save mine writes only the edited member', () =>
    site.visit(async (page) => {
      const start = 'x'.repeat(20_000);
      await call('JSON.SET', 'long', '$', `{"pad":"${start}","views":0,"title":"Old"}`);
      await open(page, 'long');
      await editMember(page, 'title', '"Mine"');
      await call('JSON.MSET', 'long', '$.title', '"Theirs"', 'long', '$.views', 5);
      await button(page, 'Save').click();
      assert.deepEqual(await panes(page), ['$.title"Mine"', '$.title"Theirs"']);
      await checkView(page, 'document-conflict');
      await call('JSON.NUMINCRBY', 'long', '$.views', 1);
      await save(page, 'Save mine');
      assert.equal(await call('JSON.GET', 'long'), `{"pad":"${start}","views":6,"title":"Mine"}`);

      await call('SET', 'line', `${start}old`);
      await open(page, 'line');
      await text(page).fill(`${start}mine`);
      await call('SET', 'line', `${start}theirs`);
      await button(page, 'Save').click();
      assert.match((await panes(page)).join(), /^after 19.5 KiB .*xmine,after .*xtheirs$/);
      await call('APPEND', 'line', '!');
      await button(page, 'Save mine').click();
      await see(page, 'This key keeps changing');
      await call('APPEND', 'line', '!');
      await save(page, 'Save mine anyway');
      assert.equal(await call('GET', 'line'), `${start}mine`);
    }));

  test('a member of an array element that has changed is written only after the user has seen that', () =>
    site.visit(async (page) => {
      await call('JSON.SET', 'cart', '$', '[{"id":1,"count":1}]');
      await open(page, 'cart');
      await editMember(page, 'count', '5');
      await call('JSON.SET', 'cart', '$[0].id', 2);
      await button(page, 'Save').click();
      assert.deepEqual(await panes(page), ['$[0]{"id":1,"count":5}', '$[0]{"id":2,"count":1}']);
      await save(page, 'Save mine');
      assert.equal(await call('JSON.GET', 'cart'), '[{"id":2,"count":5}]');
    }));

  test('a new expiry keeps the newer value, a new value the newer expiry, and a huge one is explained', () =>
    site.visit(async (page) => {
      await call('SET', 'count', 1);
      await open(page, 'count');
      await page.getByLabel('Time to live').selectOption('Expires in days');
      await page.getByLabel('Amount of time').fill('999999999999');
      await see(page, 'at most 1,000 years');
      assert(await button(page, 'Save').isDisabled());
      await page.getByLabel('Amount of time').fill('365000');
      await call('INCR', 'count');
      await save(page);
      assert.deepEqual([await call('GET', 'count'), await call('PERSIST', 'count')], ['2', 1]);
      await button(page, 'Reload').click();
      await until(async () => !/Expires in \d/.test(await textOf(page.getByLabel('Time to live'))));
      await text(page).fill('7');
      await call('EXPIRE', 'count', 3600);
      await save(page);
      assert(((await call('TTL', 'count')) as number) > 0);
    }));

  test('a key that has changed is not deleted or written, until the user insists', () =>
    site.visit(async (page) => {
      for (const [key, ...change] of [
        ['string', 'INCR', 'string'],
        ['json', 'JSON.SET', 'json', '$', '{}'],
        ['list', 'RPUSH', 'list', 'job'],
        ['bloom', 'BF.ADD', 'bloom', 'item'],
      ] as const) {
        await call(...change);
        await open(page, key);
        await page.getByRole('heading', { name: key, exact: true }).waitFor();
        await button(page, 'Delete').click();
        await call('EXPIRE', key, 3600);
        await button(page, 'Delete the key').click();
        await see(page, 'The key was not deleted');
        assert.equal(await call('EXISTS', key), 1);
        if (key === 'string') await checkView(page, 'keys-not-deleted');
        await call(...change);
        await button(page, 'Delete it anyway').click();
        await page.locator('.keys:not(.editing)').waitFor();
        assert.equal(await call('EXISTS', key), 0);
      }
    }));

  test('with Live, the open tree stays and is updated, except under an open dialog', () =>
    site.visit(async (page) => {
      await call('JSON.SET', 'live', '$', '{"views":0,"title":"Old","a":{"b":{"c":{"deep":1}}}}');
      await open(page, 'live&live');
      await see(page, 'Watching:');
      await page.locator('summary', { hasText: '"c"' }).click();
      await see(page, '"deep": 1');
      const views = await repeating(['JSON.NUMINCRBY', 'live', '$.views', 1], async () => {
        await see(page, /"views": [1-9]/);
        await editMember(page, 'title', '"New"');
        await save(page);
      });
      await see(page, `"views": ${views}`);
      await see(page, '"title": "New"');
      assert(await page.getByText('"deep": 1').isVisible(), 'the branch has closed');
      await call('DEL', 'live');
      await call('HSET', 'live', 'first', 1);
      await page.getByLabel('Find fields').fill('typed');
      await call('HSET', 'live', 'second', 2);
      await see(page, 'Hash · 2 fields');
      assert.equal(await page.getByLabel('Find fields').inputValue(), 'typed');
    }));

  test('an unsaved edit follows a renamed key, and a field of a busy hash is saved', () =>
    site.visit(async (page) => {
      await call('SET', 'note', 'stored');
      await open(page, 'note');
      await text(page).fill('typed');
      await rename(page, 'memo');
      await save(page);
      assert.deepEqual(await call('MGET', 'note', 'memo'), [null, 'typed']);

      await call('HSET', 'user', 'name', 'Ada');
      await open(page, 'user');
      await button(page, 'name').click();
      await text(page).fill('Grace');
      await rename(page, 'person');
      const visits = await repeating(['HINCRBY', 'person', 'visits', 1], async () => {
        await button(page, 'Save').click();
        await page.getByRole('cell', { name: 'Grace' }).waitFor();
      });
      assert.deepEqual(await call('HMGET', 'person', 'name', 'visits'), ['Grace', `${visits}`]);
    }));
}
