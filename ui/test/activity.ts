/** The page Activity, and the backups on Overview. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { RespConnection } from '../../src/client/resp-connection.ts';
import { button, checkView, run, type Site, see, textOf, until } from './browser.ts';

const HOT = 'product:<b>42</b>';

export function activityTests(site: Site): void {
  const { cluster, client } = site;

  test('it shows the hot key first, and the commands, slow log and clients of all nodes', async (t) => {
    const names = ['checkout', '<i>search</i>', 'worker'];
    const links = cluster.ids.map(
      (id) => new RespConnection(cluster.address(id), { timeoutMs: 180_000 }),
    );
    const keys = Array.from({ length: 90 }, (_, at) => `product:${at}`);
    await client.call(['MSET', ...[HOT, ...keys].flatMap((key) => [key, 'x'])]);
    await Promise.all(links.map((link, at) => link.call('CLIENT', 'SETNAME', names[at]!)));
    await links[2]!.call('CONFIG', 'SET', 'slowlog-log-slower-than', '0');
    await links[2]!.call('SET', 'slow', '<img src=x>\x1b');
    await links[2]!.call('CONFIG', 'SET', 'slowlog-log-slower-than', '-1');
    let isWanted = true;
    const reads = [...keys, ...Array<string>(10).fill(HOT)].map((key) => ['GET', key]);
    const load = (async () => {
      for (; isWanted; await sleep(100)) {
        await Promise.all(links.map((link) => link.pipeline(reads)));
        await links[0]!.call('INCR', 'orders:count');
      }
    })();
    t.after(async () => {
      isWanted = false;
      await load;
      for (const link of links) link.close();
    });

    await site.visit(async (page) => {
      const first = (table: string) => textOf(page.getByLabel(table).locator('tbody tr').first());
      await page.goto(site.url(1, 'activity'));
      await until(async () => (await first('Table of hot keys')).startsWith(HOT));
      await until(async () => /^GET[1-9]/.test(await first('Table of commands')));
      await button(page, 'Pause').click();
      for (const name of names) await page.getByLabel('Table of clients').getByText(name).waitFor();
      await checkView(page, 'activity');
      await page.getByLabel('Search the clients').fill('<i>');
      await see(page, /^1 of \d+ connections/);
      await page.getByLabel('Node', { exact: true }).selectOption('Node 3');
      await see(page, 'No client matches');
      await see(page, 'SET slow "<img src=x>\\u{1b}"');
      assert.equal(await page.locator('main :is(img, th b, td i)').count(), 0);
      await page.getByRole('link', { name: HOT }).click();
      await page.getByRole('heading', { name: HOT }).waitFor();
    });
  });

  test('Overview tells when a backup was last fetched, from whichever node', () =>
    site.visit(async (page) => {
      const card = page.getByRole('region', { name: 'Backups' });
      await page.goto(site.url(1));
      await card.getByText('None seen').waitFor();
      const file = join(cluster.folder, 'backup');
      await run('src/main.ts', 'backup', 'create', file, '--http', cluster.httpAddress(2));
      await page.reload();
      await until(async () => /Last snapshot[\d mins]+ ago/.test(await textOf(card)));
      await checkView(page, 'overview-backup');
    }));
}
