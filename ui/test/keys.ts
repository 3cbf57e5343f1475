import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { Page } from 'playwright-core';
import { button, checkView, type Site, see, textOf, until } from './browser.ts';

const MARKUP = '<img src=x onerror="document.title=1"><script>document.title=1</script>';

const { APEX_UI_KEYS = '100000' } = process.env;

const text = (page: Page) => page.getByRole('textbox', { name: 'Value as text' });
const link = (page: Page, name: string) => page.getByRole('link', { name, exact: true });

export function keyTests(site: Site): void {
  const { client } = site;

  test('a key saved in the page is read back by kv, expires, and is deleted after a question', () =>
    site.visit(async (page) => {
      await client.transaction([], [{ op: 'flush' }]);
      await page.goto(site.url(2, 'keys'));
      await see(page, 'Database 0 is empty');
      await checkView(page, 'keys-empty');
      await link(page, 'New key').click();
      await page
        .getByLabel('Name of the new key')
        .and(page.locator(':focus'))
        .fill('city/Zürich + 100%');
      await text(page).fill('grüezi\nmitenand');
      await page.getByLabel('Time to live').selectOption('Expires in hours');
      await page.getByLabel('Amount of time').fill('2');
      await button(page, 'Save').click();
      await page.getByRole('heading', { name: 'city/Zürich + 100%' }).waitFor();
      assert.equal(await site.kv('GET', 'city/Zürich + 100%'), 'grüezi\nmitenand\n');
      await text(page).fill('sali');
      await button(page, 'Save').click();
      await see(page, '· saved');
      const ttlMs = (await client.ttl('city/Zürich + 100%'))!;
      assert(ttlMs > 3_600_000 && ttlMs <= 7_200_000, 'an edit keeps the expiry');
      await button(page, 'Delete').click();
      await button(page, 'Cancel').click();
      assert.equal(await client.count(), 1);
      await button(page, 'Delete').click();
      await checkView(page, 'keys-delete');
      await button(page, 'Delete the key').click();
      await see(page, 'Database 0 is empty');
      assert.equal(await client.count(), 0);
    }));

  test('in a window of 1280 pixels, the names of prefixes are not cut', () =>
    site.visit(async (page) => {
      const key = 'cache:products:1';
      await client.put(key, 'value');
      await page.setViewportSize({ width: 1280, height: 800 });
      for (const query of ['', `&key=${key}`]) {
        await page.goto(site.url(2, `keys?prefix=cache:${query}`));
        await page
          .locator(query === '' ? '.keys:not(.editing)' : '.keys.editing')
          .getByText('products:', { exact: true })
          .waitFor();
        const cut = `[...document.querySelectorAll('.keys .rows a > span')]
          .filter((name) => name.scrollWidth > name.clientWidth).map((name) => name.textContent)`;
        assert.deepEqual(await page.evaluate(cut), []);
      }
      await checkView(page, 'keys-prefixes');
      await client.call(['DEL', key]);
    }));

  test('the chooser counts the keys of each database, and an edit stays in its own', () =>
    site.visit(async (page) => {
      await client.put('twin', 'zero');
      await page.goto(site.url(2, 'console'));
      for (const line of ['SELECT 3', 'PUT twin three']) {
        await page.getByRole('textbox', { name: 'Command' }).fill(line);
        await page.keyboard.press('Enter');
      }
      await see(page, 'apex[3]> PUT twin three');
      await link(page, 'Keys').click();
      await page.getByLabel('Database', { exact: true }).selectOption('Database 3 · 1 key');
      await until(async () => page.url().includes('db=3'));
      await link(page, 'twin').click();
      await until(async () => (await text(page).inputValue()) === 'three');
      await text(page).fill('edited');
      await button(page, 'Save').click();
      await see(page, '· saved');
      await checkView(page, 'keys-database');
      assert.equal(await site.kv('--db', '3', 'GETDEL', 'twin'), 'edited\n');
      assert.equal(await site.kv('GETDEL', 'twin'), 'zero\n');
    }));

  test('an edit of a key that was changed meanwhile is not saved, and shows both values', () =>
    site.visit(async (page) => {
      await client.put('motd', 'first');
      await page.goto(site.url(2, 'keys?key=motd'));
      await text(page).fill('mine');
      await client.put('motd', 'theirs');
      await button(page, 'Save').click();
      assert.equal(await textOf(page.getByLabel('Your value')), 'mine');
      assert.equal(await textOf(page.getByLabel('The value in the store')), 'theirs');
      assert.equal(await client.get('motd'), 'theirs');
      await checkView(page, 'keys-conflict');
      await button(page, 'Save mine').click();
      await see(page, '· saved');
      assert.equal(await client.get('motd'), 'mine');
    }));

  test('the tree leads to a key, whose JSON keeps its large numbers', () =>
    site.visit(async (page) => {
      const value = '{"id":9007199254740993,"name":"Ada","roles":["admin","ops"],"seen":null}';
      for (const id of [1, 2, 10]) await client.put(`app/user:${id}`, value);
      await client.put('app/flags/dark', 'on');
      await page.goto(site.url(2, 'keys'));
      await link(page, 'app/ 4').click();
      await link(page, 'user: 3').click();
      const names = () => page.locator('.list li a').allInnerTexts();
      await until(async () => `${await names()}` === 'app/user:1,app/user:2,app/user:10');
      await link(page, 'app/user:2').click();
      assert.match(
        await textOf(page.getByLabel('Value as JSON')),
        /^ {2}"id": 9007199254740993,$/m,
      );
      await checkView(page, 'keys');
    }));

  test('markup, terminal escapes and odd bytes stay text', () =>
    site.visit(async (page) => {
      const cases = [
        [MARKUP, MARKUP],
        ['\x1b[2J\u202e', '"\\u{1b}[2J\\u{202e}"'],
        [Buffer.of(0xff, 0x26), '"\\xff&"'],
        ['..', '..'],
        ['k'.repeat(65_536), `${'k'.repeat(600)}…`],
      ] as const;
      for (const [key] of cases) await client.put(key, `${MARKUP}\x1b[31m\r\n`);
      await page.goto(site.url(2, 'keys'));
      for (const [, shown] of cases) {
        await link(page, shown).click();
        await page.getByRole('heading', { name: shown, exact: true }).waitFor();
        assert.equal(
          await textOf(page.getByLabel('Value as text').locator('pre')),
          `${MARKUP}\\x1b[31m\\x0d\n`,
        );
      }
      assert.equal(await page.locator('main img, main script').count(), 0);
      await checkView(page, 'keys-odd');
    }));

  test('8 MiB are uploaded, shown in parts and downloaded unchanged', () =>
    site.visit(async (page) => {
      const buffer = randomBytes(8 * 1024 * 1024);
      const upload = (bytes: Buffer) =>
        page
          .getByLabel('Upload')
          .setInputFiles({ name: 'a', mimeType: 'text/html', buffer: bytes });
      await page.goto(site.url(await site.cluster.untilLeader(), 'keys?key=large'));
      await see(page, 'not in the store');
      await upload(buffer);
      await see(page, '8 MiB · not in the store');
      await button(page, 'Save').click();
      await until(async () => (await client.getBytes('large'))?.equals(buffer) ?? false);
      await see(page, '· saved');
      await page.reload();
      for (const form of ['Text', 'JSON', 'Bytes']) {
        await button(page, form).click();
        assert((await textOf(page.getByLabel(`Value as ${form}`))).length < 40_000);
      }
      await checkView(page, 'keys-bytes');
      const [download] = await Promise.all([
        page.waitForEvent('download'),
        button(page, 'Download').click(),
      ]);
      assert(readFileSync(await download.path()).equals(buffer));
    }));

  test('a long value shows its size and its start, and is downloaded whole', () =>
    site.visit(async (page) => {
      const text = `the start ${'é'.repeat(10 * 1024 * 1024)}`;
      await client.put('long', text);
      const node = await site.cluster.untilLeader();
      await page.goto(site.url(node, 'keys?key=long'));
      await see(page, 'showing the first 8 KiB');
      await see(page, '20 MiB · revision');
      assert((await textOf(page.getByLabel('Value as text'))).startsWith('the start éé'));
      await checkView(page, 'keys-long');
      const [download] = await Promise.all([
        page.waitForEvent('download'),
        button(page, 'Download').click(),
      ]);
      assert(readFileSync(await download.path(), 'utf8') === text);
      await client.delete('long');
    }));

  test('with an index the keys come in order and the tree is exact, and a lease can be opened', () =>
    site.visit(async (page) => {
      const keys = Array.from({ length: 2500 }, (_, at) => `o/${at < 2400 ? 'a' : 'b'}/${at}`);
      await client.call(['MSET', ...keys.flatMap((key) => [key, ''])]);
      await client.call(['LEASE', 'GRANT', 'o/a', 600_000, 'OWNER', 'me', 'VALUE', MARKUP]);
      await client.call(['INDEX', 'ADD', 'o/']);
      await until(() => client.call(['RANGE', 'o/']).then(Boolean, () => false));
      await page.goto(site.url(2, 'keys'));
      await page.getByLabel('Prefix or pattern').fill('o/');
      await see(page, 'The first 2,000 of 2,501 keys, in order.');
      await until(async () => /b\/\s*100$/.test(await textOf(page.locator('.tree'))));
      await link(page, 'o/a').click();
      await see(page, MARKUP);
      await checkView(page, 'keys-lease');
      await button(page, 'Find more').click();
      await see(page, '1–100 of 2,501');
      await client.callAll([
        ['INDEX', 'REMOVE', 'o/'],
        ['DEL', 'o/a', ...keys],
      ]);
      await see(page, 'The lease has ended');
    }));

  test('with many keys the document has at most 200 rows, and a prefix finds its keys', () =>
    site.visit(async (page) => {
      for (let group = 0; group < Number(APEX_UI_KEYS) / 4000; group++) {
        const keys = Array.from({ length: 4000 }, (_, at) => `t${group}:${at}`);
        await client.transaction(
          [],
          keys.map((key) => ({ op: 'put', key, value: '' })),
        );
      }
      const rows = () => page.locator('main li').count();
      await page.goto(site.url(2, 'keys'));
      await button(page, 'Find more').click();
      await see(page, /1–100 of [4-9],\d{3}/);
      await button(page, 'Next page').click();
      await see(page, '101–200 of');
      console.log(`${await rows()} rows for ${await client.count()} keys`);
      assert((await rows()) > 100 && (await rows()) <= 200);
      await see(page, 'A sample of');
      await checkView(page, 'keys-many');
      await page.getByLabel('Prefix or pattern').fill('t7:123');
      await until(async () => (await page.locator('.list li').count()) === 11);
    }));
}
