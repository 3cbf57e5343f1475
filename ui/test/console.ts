import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Page } from 'playwright-core';
import { SESSIONS_MAX } from '../../src/operator/console/consoles.ts';
import { button, checkView, type Site, see, textOf, until } from './browser.ts';

const input = (page: Page) => page.getByRole('textbox', { name: 'Command' });

/** Returns the output. */
export async function enter(page: Page, line: string): Promise<string> {
  await input(page).fill(line);
  await input(page).press('Enter');
  const turn = page.locator('.turn:last-child', { hasText: `> ${line}` });
  return textOf(turn.locator('pre').nth(1));
}

export function consoleTests(site: Site): void {
  test('it runs the commands of kv client, with help, completion and history', () =>
    site.visit(async (page) => {
      await page.goto(site.url(2, 'console'));
      assert.equal(await enter(page, 'PUT greeting <b>hello</b> world'), 'OK');
      assert.equal(await site.kv('GET', 'greeting'), '<b>hello</b> world\n');
      assert.equal(await enter(page, 'GET greeting'), '<b>hello</b> world');
      assert.match(await enter(page, 'GTE greeting'), /did you mean GET/);
      assert.match(await enter(page, 'HELP INCR'), /^INCR key/);
      await enter(page, 'MULTI');
      await enter(page, 'INCR visits');
      assert.equal(await site.client.get('visits'), null);
      await enter(page, 'EXEC');
      assert.equal(await site.client.get('visits'), '1');
      await input(page).press('ArrowUp');
      await until(async () => (await input(page).inputValue()) === 'EXEC');
      await input(page).fill('app');
      await see(page, 'Tab: APPEND');
      await input(page).press('Tab');
      await until(async () => (await input(page).inputValue()) === 'APPEND ');
      await checkView(page, 'console');
    }));

  test('it asks before a flush, and runs no pasted line behind a cancelled one', () =>
    site.visit(async (page) => {
      const count = () => site.client.count({ db: 9 });
      await page.goto(site.url(2, 'console'));
      await enter(page, 'SELECT 9');
      await enter(page, 'PUT kept 1');
      await input(page).fill(' "flushall"\nDEL kept');
      await input(page).press('Enter');
      await see(page, 'Delete every key of all databases?');
      // The focus is on Cancel.
      await page.keyboard.press('Enter');
      await see(page, 'not run, because of the error above');
      assert.equal(await count(), 1);
      const output = enter(page, 'FLUSHDB');
      await see(page, 'Delete every key of database 9?');
      await see(page, 'FLUSHDB deletes 1 key on every node');
      await checkView(page, 'console-flush');
      await button(page, 'Run FLUSHDB').click();
      assert.deepEqual([await output, await count()], ['OK', 0]);
    }));

  test('a script may have several lines, or come from a file', () =>
    site.visit(async (page) => {
      const last = page.locator('.turn:last-child pre:last-of-type');
      await page.goto(site.url(2, 'console'));
      await input(page).fill('EVAL `local mark = "<b>" -- it\'s a comment');
      await input(page).press('Enter');
      await input(page).pressSequentially('return mark .. ARGV[1]` 0 a');
      await input(page).press('Enter');
      await last.getByText('<b>a', { exact: true }).waitFor();
      const buffer = Buffer.from('-- a `tick`\r\nreturn "from\\65 file"\r\n');
      await page
        .getByLabel('Open script')
        .setInputFiles({ name: 'a.lua', mimeType: 'text/plain', buffer });
      await until(async () => (await input(page).inputValue()).endsWith(' 0'));
      await input(page).press('Enter');
      await last.getByText('fromA file', { exact: true }).waitFor();
    }));

  test('a subscription shows messages as text, until Stop', () =>
    site.visit(async (page) => {
      await page.goto(site.url(2, 'console'));
      assert.equal(await enter(page, 'PSUBSCRIBE news.*'), 'subscribed to news.*');
      await site.client.publish('news.a', '<img src=x>');
      await see(page, 'news.a <img src=x>');
      await checkView(page, 'console-subscribed');
      await button(page, 'Stop').click();
      await until(async () => Number(await site.client.call(['PUBSUB', 'NUMPAT'])) === 0);
      assert.equal(await enter(page, 'PING'), 'PONG');
    }));

  test('a password is not shown again, recalled, or sent for completion', () =>
    site.visit(async (page) => {
      const urls: string[] = [];
      page.on('request', (request) => urls.push(request.url()));
      await page.goto(site.url(2, 'console'));
      await enter(page, 'PING');
      await input(page).pressSequentially('auth ada sesame');
      await input(page).press('Enter');
      await see(page, 'the console runs as the user of the page');
      await input(page).press('ArrowUp');
      await until(async () => (await input(page).inputValue()) === 'PING');
      assert.doesNotMatch(`${urls} ${await textOf(page.locator('body'))}`, /sesam/);
    }));

  test('the prompt has the focus, after a link and after a reload', () =>
    site.visit(async (page) => {
      await page.goto(site.url(2, 'ring'));
      await page.getByRole('link', { name: 'Console' }).click();
      for (const _ of ['link', 'reload']) {
        await until(async () => (await page.title()).startsWith('Console'));
        await see(page, 'APPEND');
        await page.keyboard.type('PING');
        assert.equal(await input(page).inputValue(), 'PING');
        await page.reload();
      }
    }));

  test('terminal escapes and 8 MiB of bytes come as bounded text', () =>
    site.visit(async (page) => {
      await site.client.put('red', '\x1b[31mred');
      await site.client.put('noise', Buffer.alloc(8 * 1024 * 1024, 0xfe));
      await page.goto(site.url(2, 'console'));
      assert.equal(await enter(page, 'GET red'), '"\\u{1b}[31mred"');
      assert((await enter(page, 'GET noise')).length < 300_000);
      assert.equal(await enter(page, 'DEL noise'), 'OK');
    }));

  test('a line of a transaction that the node has forgotten does not run alone', () =>
    site.visit(async (page) => {
      await page.goto(site.url(2, 'console'));
      await enter(page, 'MULTI');
      const request = { method: 'POST', headers: { 'x-apex-kv': '1' }, body: 'PING' };
      for (let opened = 0; opened < SESSIONS_MAX; opened++) {
        await fetch(`http://${site.cluster.httpAddress(2)}/api/v1/console`, request);
      }
      assert.match(await enter(page, 'PUT alone 1'), /^SESSION_EXPIRED/);
      assert.equal(await site.client.get('alone'), null);
      assert.equal(await enter(page, 'PING'), 'PONG');
    }));
}
