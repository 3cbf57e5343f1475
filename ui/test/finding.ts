/** Search by pattern, renaming, copying, and deleting by pattern. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { button, checkView, type Site, see, until } from './browser.ts';

export function findingTests(site: Site): void {
  const { client } = site;
  const db = 7;

  test('a pattern finds keys, and deletes just those after a count and a question', () =>
    site.visit(async (page) => {
      const names = [...Array.from({ length: 30 }, (_, at) => `k${at}`), 'k1<b>', 'a[1]x', 'a1x'];
      await client.call(['MSET', ...names.flatMap((name) => [name, 'v'])], { db });
      const [search, rows] = [page.getByLabel('Prefix or pattern'), page.locator('.list li')];
      await page.goto(site.url(2, `keys?db=${db}`));
      await search.fill('k?');
      await page.getByRole('link', { name: 'Search as a pattern' }).click();
      await until(async () => (await rows.count()) === 10);
      await search.fill('k1*');
      await until(async () => (await rows.count()) === 12);
      await button(page, 'Delete all that match…').click();
      await see(page, '12 keys match');
      await checkView(page, 'keys-delete-matching');
      await page.keyboard.press('Escape');
      assert.equal(await client.count({ db }), 33);
      await button(page, 'Delete all that match…').click();
      await button(page, 'Delete 12 keys').click();
      await see(page, '12 keys were deleted');
      await button(page, 'Close').click();
      await see(page, 'No key matches this pattern');
      assert.equal(await client.count({ db }), 21);

      // A prefix is no pattern, whatever it contains.
      await search.fill('');
      await search.fill('a[1]');
      await button(page, 'Delete all that match…').click();
      await button(page, 'Delete 1 key').click();
      await see(page, '1 key was deleted');
      assert.deepEqual(
        [await client.get('a[1]x', { db }), await client.get('a1x', { db })],
        [null, 'v'],
      );
    }));

  test('a filter shows the keys of one type, and offers no deletion of the hidden ones', () =>
    site.visit(async (page) => {
      await client.call(['HSET', 'k2:hash', 'field', 'v'], { db });
      await client.call(['HSET', 'other:hash', 'field', 'v'], { db });
      const shows = (names: string) =>
        until(async () => `${await page.locator('.list li > a').allTextContents()}` === names);
      await page.goto(site.url(2, `keys?db=${db}`));
      await page.getByLabel('Filter by type').selectOption('Hash');
      await shows('k2:hash,other:hash');
      await page.getByLabel('Prefix or pattern').fill('k2');
      await shows('k2:hash');
      assert.equal(await button(page, 'Delete all that match…').count(), 0);
      await checkView(page, 'keys-by-type');
      await page.getByLabel('Filter by type').selectOption('Stream');
      await see(page, 'No key of this type was found');
    }));

  test('a key is copied and renamed, but never onto another', () =>
    site.visit(async (page) => {
      await client.call(['RPUSH', 'todo', 'milk'], { db });
      const submit = async (op: string, name: string): Promise<void> => {
        await page.getByLabel('New name').fill(name);
        await button(page, `${op} the key`).click();
      };
      await page.goto(site.url(2, `keys?db=${db}&prefix=t&key=todo`));
      await button(page, 'Copy').click();
      await submit('Copy', 'todo & <b>');
      await page.getByRole('heading', { name: 'todo & <b>' }).waitFor();
      await button(page, 'Rename').click();
      await submit('Rename', 'todo');
      await see(page, 'A key with the new name exists already');
      await checkView(page, 'keys-rename');
      await submit('Rename', 'today');
      await page.getByRole('heading', { name: 'today' }).waitFor();
      assert.deepEqual(await page.locator('.list li > a').allTextContents(), ['today', 'todo']);
      assert.deepEqual(await client.call(['LRANGE', 'today', 0, -1], { db }), ['milk']);
      await client.call(['FLUSHDB'], { db });
    }));
}
