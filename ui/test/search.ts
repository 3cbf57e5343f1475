/** JSON documents on the page of keys, and the page of search indexes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { button, checkView, type Site, see } from './browser.ts';

export function searchTests(site: Site): void {
  const call = (...words: string[]) => site.client.call(words);

  test('a JSON document is a tree, and an edit keeps its large numbers', async () => {
    const steps = Array.from({ length: 150 }, (_, step) => ({ note: `<b>step ${step}</b>` }));
    const text = `{"id":9007199254740993,"steps":${JSON.stringify(steps)}}`;
    await call('JSON.SET', 'agent:1', '$', text);
    await site.visit(async (page) => {
      await page.goto(site.url(1, 'keys?key=agent:1'));
      await see(page, '9007199254740993');
      await button(page, 'Show more of the other 50').click();
      await page.locator('summary', { hasText: /^149/ }).click();
      await see(page, '"<b>step 149</b>"');
      await checkView(page, 'document');
      await button(page, 'Text').click();
      await page.getByLabel('Value as text').fill('{"id": 9007199254740995');
      await button(page, 'Save').click();
      await page.getByRole('alert').waitFor();
      await page.getByLabel('Value as text').fill('{"id": 9007199254740995}');
      await button(page, 'Save').click();
      await see(page, '· saved');
    });
    assert.equal(await call('JSON.GET', 'agent:1'), '{"id":9007199254740995}');
    await call('DEL', 'agent:1');
  });

  test('a document of 8 MiB is a tree too', async () => {
    const text = `{"log":"${'\\n'.repeat(2_000_000)}","rows":[${'[0],'.repeat(1_000_000)}1]}`;
    await call('JSON.SET', 'large', '$', text);
    await site.visit(async (page) => {
      await page.goto(site.url(1, 'keys?key=large'));
      await button(page, 'Show more of the other 999,901').click();
      await button(page, 'Show more of the other 999,801').waitFor();
    });
    await call('DEL', 'large');
  });

  test('a Bloom filter shows its size, and has no editor', async () => {
    await call('BF.MADD', 'seen', 'a', 'b');
    await site.visit(async (page) => {
      await page.goto(site.url(1, 'keys?key=seen'));
      await see(page, 'Bloom filter · 2 items');
      await button(page, 'Delete').click();
      await button(page, 'Delete the key').click();
      await page.waitForURL((url) => !url.hash.includes('key='));
    });
    assert.equal(await call('EXISTS', 'seen'), 0);
  });

  test('it lists the indexes, and pages through the matches of a query', async () => {
    await call(...'FT.CREATE bikes PREFIX 1 bike: SCHEMA kind TAG price NUMERIC'.split(' '));
    for (let bike = 10; bike < 40; bike++)
      await call('HSET', `bike:${bike}`, 'kind', bike % 2 ? 'road' : 'city', 'price', `${bike}`);
    await site.visit(async (page) => {
      const ask = async (query: string): Promise<void> => {
        await page.getByLabel('Query', { exact: true }).fill(query);
        await button(page, 'Search').click();
      };
      await page.goto(site.url(2, 'search'));
      await see(page, '30 matches');
      await button(page, 'Next page').click();
      await see(page, '21–30 of 30');
      await checkView(page, 'search');
      await ask('@price:[1');
      await page.getByRole('alert').waitFor();
      await ask('@kind:{road} @price:[38 +inf]');
      await see(page, '1 match');
      await page.getByRole('link', { name: 'bike:39' }).click();
      await see(page, 'Hash · 2 fields');
    });
    await call('FT.DROPINDEX', 'bikes', 'DD');
  });
}
