/** JSON documents on the page of keys, and the page of search indexes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Page } from 'playwright-core';
import { button, checkView, type Site, see, textOf, until } from './browser.ts';

const box = (page: Page) => page.getByLabel('Query', { exact: true });
const editor = (page: Page) => page.getByRole('textbox', { name: 'Value as text' });
const link = (page: Page, name: string) => page.getByRole('link', { name, exact: true });

async function ask(page: Page, query: string): Promise<void> {
  await box(page).fill(query);
  await button(page, 'Search').click();
}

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
      await see(page, '149: {1 member}');
      await checkView(page, 'document');
      await button(page, 'Text').click();
      assert.match(await editor(page).inputValue(), /^\{\n {2}"id": 9007199254740993,\n/);
      await page.getByLabel('Value as text').fill('{\n"id": 9007199254740995,\n}');
      await button(page, 'Save').click();
      await see(page, 'That is in line 3. JSON has double quotes');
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
      await page.getByLabel('Find in the document').fill('1000000');
      await page.keyboard.press('Enter');
      await button(page, 'Edit $.rows[1000000]').click();
      await page.getByLabel('Value as JSON').fill('{last: 1}');
      await button(page, 'Apply').click();
      await see(page, 'JSON has double quotes');
      await checkView(page, 'document-member');
      await page.getByLabel('Value as JSON').fill('{"last": 9007199254740993}');
      await button(page, 'Apply').click();
      await button(page, 'Save').click();
      await see(page, '· saved');
    });
    assert((await call('JSON.GET', 'large')) === `${text.slice(0, -3)}{"last":9007199254740993}]}`);
    await call('DEL', 'large');
  });

  test('a document opens while clients keep changing it', async () => {
    await call('JSON.SET', 'busy', '$', '{"visits":0}');
    let isBusy = true;
    const writers = Array.from({ length: 8 }, async () => {
      while (isBusy) await call('JSON.NUMINCRBY', 'busy', '$.visits', '1');
    });
    try {
      await site.visit(async (page) => {
        await page.goto(site.url(1, 'keys?key=busy'));
        await see(page, /"visits": \d+|OVERLOADED/);
        assert.equal(await page.getByRole('alert').count(), 0);
      });
    } finally {
      isBusy = false;
      await Promise.all(writers);
    }
    await call('DEL', 'busy');
  });

  test('a new key keeps its text as JSON, and a key that expires during an edit says so', async () => {
    await site.visit(async (page) => {
      await page.goto(site.url(1, 'keys?new'));
      await page.getByLabel('Name of the new key').fill('cart');
      await editor(page).fill('[1]');
      await page.getByLabel('Type', { exact: true }).selectOption('JSON');
      await page.getByLabel('Time to live').selectOption('Expires in hours');
      await button(page, 'Save').click();
      await see(page, '$: [1 element]');
      await button(page, 'Text').click();
      await editor(page).fill('[2]');
      await call('PEXPIRE', 'cart', '1');
      await until(async () => (await call('EXISTS', 'cart')) === 0);
      await button(page, 'Save').click();
      await see(page, 'Its expiry is gone');
      await page.getByLabel('Time to live').selectOption('Expires in hours');
      await button(page, 'Save mine').click();
      await see(page, '· saved');
      await link(page, 'New key').click();
      await page.getByLabel('Name of the new key').waitFor();
      assert.equal(await editor(page).inputValue(), '');
      await page.getByLabel('Name of the new key').fill('ranks');
      await page.getByLabel('Type', { exact: true }).selectOption('Sorted set');
      await page.getByLabel('Score').fill('1,5');
      await button(page, 'Save').click();
      await see(page, /score is a number such as.*Correct that/);
      await button(page, 'Discard').click();
      await link(page, 'Memory').click();
      await see(page, /^a (JSON document|string|hash|list|set|sorted set|stream)$/);
    });
    assert.equal(await call('JSON.GET', 'cart'), '[2]');
    assert(((await call('TTL', 'cart')) as number) > 3600);
    await call('DEL', 'cart');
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

  test('it pages through the matches of a query, and the link decides what it shows', async () => {
    await call(...'FT.CREATE bikes PREFIX 1 bike: SCHEMA kind TAG price NUMERIC'.split(' '));
    for (let bike = 10; bike < 31; bike++)
      await call('HSET', `bike:${bike}`, 'kind', bike % 2 ? 'road' : 'city', 'price', `${bike}`);
    const others = Array.from({ length: 32 }, (_, at) => `other${at}`);
    await Promise.all(
      others.map((it) => call('FT.CREATE', it, 'PREFIX', '1', it, 'SCHEMA', 'n', 'TAG')),
    );
    await site.visit(async (page) => {
      await page.goto(site.url(2, 'search'));
      await see(page, '21 matches');
      assert((await box(page).boundingBox())!.y < page.viewportSize()!.height - 200);
      await button(page, 'Next page').press('Enter');
      await see(page, '21–21 of 21');
      assert.equal(await page.locator(':focus').getAttribute('aria-label'), 'Next page');
      await checkView(page, 'search');
      await link(page, 'bike:30').click();
      await see(page, 'Hash · 2 fields');
      await call('DEL', 'bike:30');
      await page.goBack();
      await link(page, 'bike:10').waitFor();
      await ask(page, '@price:[a b]');
      await see(page, 'takes numbers, as in @price:[1 5]');
      await ask(page, '@kind:{road} @price:[28 +inf]');
      await see(page, '1 match');
      await ask(page, '@kind:{city}');
      await see(page, '10 matches');
      await page.goBack();
      await see(page, '1 match');
      assert.equal(await box(page).inputValue(), '@kind:{road} @price:[28 +inf]');
      await link(page, 'Search').click();
      await see(page, '20 matches');
      assert.equal(await box(page).inputValue(), '');
      await page.goto(site.url(2, 'search?index=nosuch'));
      await see(page, 'No such index: nosuch');
      await page.goBack();
      await see(page, '20 matches');
      await call('FT.DROPINDEX', 'bikes', 'DD');
      await see(page, 'No such index: bikes');
      assert.equal(await box(page).count(), 0);
    });
    await Promise.all(others.map((name) => call('FT.DROPINDEX', name)));
  });

  test('a match shows what has matched, and a mistyped query gets advice', async () => {
    const schema = '$.title AS title TEXT $.tags[*] AS tags TAG $.paid TAG';
    await call(...`FT.CREATE goods ON JSON PREFIX 1 good: SCHEMA ${schema}`.split(' '));
    const many = Array.from({ length: 99 }, (_, at) => `tag${at}`);
    const goods = [
      { title: `shoes x${'è'.repeat(200)}`, tags: ['new', 'sale'], paid: true },
      { title: `hat ${'"'.repeat(20_000)}`, tags: many, paid: false },
    ];
    for (const [at, good] of goods.entries())
      await call('JSON.SET', `good:${at}`, '$', JSON.stringify(good));
    await site.visit(async (page) => {
      const cells = page.locator('.matches td');
      await page.goto(site.url(2, 'search?index=goods'));
      await see(page, '2 matches');
      const held = Promise.withResolvers<void>();
      await page.route(/query=shoes/, (route) => held.promise.then(() => route.continue()), {
        times: 1,
      });
      await box(page).click();
      await page.keyboard.type('shoes\n');
      await see(page, 'Searching…');
      assert.equal(await cells.count(), 0);
      held.resolve();
      await see(page, '1 match');
      assert.deepEqual(await cells.allTextContents(), [
        `shoes x${'è'.repeat(124)}…`,
        'new, sale',
        'true',
      ]);
      await ask(page, '@tags:{tag98}');
      await see(page, /^tag98, tag0, tag1/);
      assert.equal(await textOf(cells.first()), `hat ${'"'.repeat(252)}…`);
      await ask(page, '@tags:sale');
      await see(page, 'Write @tags:{sale}');
      await ask(page, '@tag:{sale}');
      await see(page, 'This index has @title, @tags');
      await ask(page, '@tags:{sale');
      await see(page, 'Close each bracket');
      await ask(page, 'tags:{sale}');
      await see(page, /Put @ before the name.*Write @tags:\{sale\}/);
      const example = await textOf(page.locator('#attributes .tag').last());
      await ask(page, example.replace('tag', 'false'));
      await link(page, 'good:1').waitFor();
    });
    await call('FT.DROPINDEX', 'goods', 'DD');
  });
}
