/** The page with users, their commands and the refusals. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { Page } from 'playwright-core';
import { connect } from '../../test/system/harness/redis-server.ts';
import { button, checkView, type Site, see, textOf, until } from './browser.ts';

const MARKUP = '<img/src=x>';
const RULES = `on >pw ~shop:* %R3~${MARKUP} &orders +@all -@admin -flushall -script|flush`;
/** Whether the page's node still lets its user write. */
const WRITABLE = `fetch('../api/v1/login', { headers: { 'x-apex-login': localStorage['apex-kv-login /ui/'] } })
  .then((answer) => answer.json()).then(({ writable }) => writable.length > 0)`;

const card = (page: Page, name: string) => page.getByRole('region', { name, exact: true });

export function userTests(site: Site): void {
  const setUser = (rules: string) =>
    site.client.call(['ACL', 'SETUSER', 'shop', ...rules.split(' ')]);

  before(async () => {
    await setUser(RULES);
    const shop = connect(site.cluster.address(2));
    await until(async () => (await shop.call('AUTH', 'shop', 'pw')).kind === '+');
    await shop.pipeline([['FLUSHALL'], ['FLUSHALL'], ['SET', MARKUP, '1']]);
    shop.close();
  });
  after(() => site.client.call(['ACL', 'DELUSER', 'shop']));

  test("an admin sees every user, its commands, and another node's refusals", () =>
    site.visit(async (page) => {
      await page.goto(site.url(1, 'users'));
      await see(page, 'Anyone can connect as default');
      await page.getByRole('link', { name: 'shop' }).click();
      const commands = card(page, 'Commands of shop');
      await commands.getByRole('row', { name: /^scripting .*SCRIPT FLUSH/ }).waitFor();
      const refusals = card(page, 'Refusals');
      await refusals.getByRole('row', { name: /shop command flushall 2 \S+ 2$/ }).waitFor();
      await refusals.getByText(MARKUP).waitFor();
      await see(page, 'read, db 3');
      assert.equal(await page.locator('main img').count(), 0);
      const byBackup = page.getByRole('row', {
        name: /^shop .*all keys read, through the right backup/,
      });
      assert.equal(await byBackup.count(), 0);
      await setUser('+@backup');
      await byBackup.waitFor();
      await checkView(page, 'users');
      await page.getByLabel('Find a command').fill('flushall');
      await commands.getByRole('row', { name: 'generic none FLUSHALL' }).waitFor();
      await setUser('+flushall');
      await commands.getByRole('row', { name: 'generic FLUSHALL none' }).waitFor();
    }));

  test('a user without admin sees only its own rights, and is offered only what it may do', () =>
    site.visit(async (page) => {
      await page.goto(site.url(2, 'login'));
      await page.getByLabel('User', { exact: true }).fill('shop');
      await page.getByLabel('Password').fill('pw');
      await button(page, 'Log in').click();
      await button(page, 'Log out').waitFor();
      await page.getByRole('link', { name: 'Users', exact: true }).click();
      await see(page, 'These are your own rights');
      await card(page, 'Commands of shop').getByText('SCRIPT FLUSH').waitFor();
      assert.doesNotMatch(await textOf(page.locator('main')), /default|Refused logins/);
      await checkView(page, 'users-restricted');
      const offered = (names: RegExp) =>
        page.locator('main :is(a, button, label)').getByText(names);
      await page.goto(site.url(2, 'settings'));
      await see(page, 'A change needs the right admin');
      assert.equal(await offered(/^Change$/).count(), 0);
      await site.client.call(['SET', 'shop:text', 'a']);
      await site.client.call(['HSET', 'shop:hash', 'field', 'a']);
      await page.goto(site.url(2, 'keys?key=shop:text'));
      await page.getByRole('textbox', { name: 'Value as text' }).fill('b');
      await setUser('-@backup resetkeys %R~shop:*');
      await until(async () => !(await page.evaluate(WRITABLE)));
      await button(page, 'Save').click();
      await see(page, 'The user shop may not write the key shop:text in database 0');
      await button(page, 'Discard').click();
      await see(page, /revision \d[\d,]*$/);
      await page.reload();
      for (const key of ['shop:text', 'shop:hash']) {
        await page.getByRole('link', { name: key }).click();
        await see(page, key === 'shop:text' ? 'Download' : 'Hash · 1 field');
        await see(page, 'You may read');
        const changes = /^(New key|Save|Upload|Rename|Copy|Add field|Delete.*)$/;
        assert.deepEqual(await offered(changes).allTextContents(), []);
      }
      await checkView(page, 'keys-read-only');
    }));
}
