import assert from 'node:assert/strict';
import { test } from 'node:test';
import { button, checkView, type Site, see, textOf, until } from './browser.ts';

const MARKUP = '<img src=x onerror="document.title=1">';

export function changeTests(site: Site): void {
  const { client } = site;

  test('Live shows the changes of a prefix, and keeps the list and the open key current', () =>
    site.visit(async (page) => {
      await client.put('live/old', 'first');
      await page.goto(site.url(2, 'keys?prefix=live/&key=live/old'));
      const value = page.getByRole('textbox', { name: 'Value as text' });
      await value.waitFor();
      await button(page, 'Live').click();
      await see(page, 'Watching: 0 changes');
      await client.put('other', 'unseen');
      await client.put('live/new', MARKUP);
      await client.put('live/old', 'second');
      await see(page, 'Watching: 2 changes');
      const feed = await textOf(page.getByRole('region', { name: 'Latest changes' }));
      assert(feed.includes(MARKUP) && !feed.includes('unseen'), feed);
      await until(async () => (await value.inputValue()) === 'second');
      const listed = page.locator('.list').getByRole('link', { name: 'live/new' });
      await listed.waitFor();
      await checkView(page, 'keys-live');
      await client.transaction([], [{ op: 'delete', key: 'live/new' }]);
      await listed.waitFor({ state: 'detached' });
      await button(page, 'Live').click();
      await page.getByRole('region', { name: 'Latest changes' }).waitFor({ state: 'detached' });
      await client.transaction([], [{ op: 'flush' }]);
    }));
}
