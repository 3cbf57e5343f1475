/** The page with the audit trail. login.ts has the user without `admin`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { button, checkView, type Site, see, textOf } from './browser.ts';

const PATTERN = '<img src=x>*';

export function auditTests(site: Site): void {
  test('it shows who did what as text, with the undo of a flush and of a delete', async () => {
    const { client } = site;
    const db = 9;
    await client.call(['ACL', 'SETUSER', 'ann', 'on', '>sesame', '~ann:*', '+@read']);
    await client.call(['ACL', 'DELUSER', 'ann']);
    await client.call(['MSET', '<img src=x>1', 'a', 'kept', 'b'], { db });
    const query = new URLSearchParams({ db: `${db}`, pattern: PATTERN });
    const route = `http://${site.cluster.httpAddress(2)}/api/v1/delete-matching?${query}`;
    await fetch(route, { method: 'POST', headers: { 'x-apex-kv': '1' } });
    await client.call(['FLUSHDB'], { db });
    await site.visit(async (page) => {
      await page.goto(site.url(1, 'audit'));
      await see(page, 'ACL SETUSER ann on #(redacted) ~ann:* +@read');
      const rows = page.locator('.trail li');
      const flush = await textOf(rows.nth(0));
      const [, revision] = /in database 9 flushdefault from 127\S+ .* revision (\d+)/.exec(flush)!;
      assert(flush.includes(`kv restore ARCHIVE --match '*' --db 9 --before ${revision} --nodes `));
      assert((await textOf(rows.nth(1))).includes(`--match '${PATTERN}' --db 9 --before `));
      assert.equal(await page.locator('.trail img').count(), 0);
      await checkView(page, 'audit');
      await button(page, 'Copy').first().click();
      await see(page, /^(Copied|Selected)$/);
      assert.match(await page.evaluate('getSelection().toString()'), /^kv restore .*:\d+$/);
      await page.getByLabel('Kind').selectOption('Users');
      await page.getByText('FLUSHDB').first().waitFor({ state: 'detached' });
      await page.getByLabel('Search the trail').fill('deluser ann');
      await see(page, /^1 action$/);
    });
  });
}
