/** The page with users, their commands and the refusals. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { Page } from 'playwright-core';
import { connect } from '../../test/system/harness/redis-server.ts';
import { button, checkView, type Site, see, textOf, until } from './browser.ts';

const MARKUP = '<img/src=x>';
const RULES = `on >pw ~shop:* %R3~${MARKUP} &orders +@all -@admin -flushall -script|flush`;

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

  test('a user without admin sees only its own rights', () =>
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
    }));
}
