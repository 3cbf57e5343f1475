/** The page of settings, and the cluster's name in the header and in questions. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { button, checkView, type Site, see } from './browser.ts';

export function settingTests(site: Site): void {
  test('it changes a setting, explains a refusal, and names the cluster', async (t) => {
    t.after(() => site.client.call(['SETTINGS', 'SET', 'cluster-name', '']));
    await site.visit(async (page) => {
      await page.goto(site.url(2, 'settings'));
      await button(page, 'Change cluster-name').click();
      await page.getByLabel('Value').fill('two words');
      assert(await button(page, 'Save').isDisabled());
      await page.getByLabel('Value').fill('shop-prod');
      await button(page, 'Save').click();
      await page.locator('.page-head').getByText('shop-prod').waitFor();
      await page.locator('.settings').getByText('shop-prod').waitFor();
      await checkView(page, 'settings');
      await button(page, 'Change maxmemory').click();
      await page.getByRole('dialog').getByText('shop-prod').waitFor();
      await page.getByLabel('Value').fill('99gb');
      await see(page, 'This means 99GiB.');
      await button(page, 'Save').click();
      await see(page, /at most the cluster's quota/);
      await checkView(page, 'settings-change');
    });
  });
}
