/** A cluster whose members change under an open page. It has its own nodes, since one is removed. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Cluster } from '../../test/system/harness/cluster.ts';
import { checkView, run, type Site, see, until } from './browser.ts';

const NO_CONNECTION = /^Failed to load resource: net::ERR_|blocked by CORS policy/;

export function memberTests(site: Site): void {
  test('the page shows a change and a learner, follows a new member, and leaves a removed one', async (t) => {
    const folder = join(site.cluster.folder, 'members');
    const cluster = await Cluster.boot({ name: 'members', folder, size: 1 }, false);
    t.after(() => cluster.close());
    const addressOf = (id: number): string => `127.0.0.1:${cluster.address(id).port}`;
    const member = (...words: string[]): Promise<void> =>
      until(async () => {
        const nodes = cluster.ids.map(addressOf).join();
        const said = await run('src/main.ts', 'member', ...words, '--nodes', nodes, '-o', 'json');
        return said.startsWith('{');
      });
    const urlOf = (id: number): string => `http://${cluster.httpAddress(id)}/ui/#/`;

    await site.visit(async (page) => {
      await page.goto(urlOf(1));
      await see(page, 'Node 1 leads');
      const added = await cluster.addNode(1);
      // The page reloads for the new member.
      await Promise.all([
        page.waitForEvent('load'),
        member('add', `${added}`, addressOf(added), '--learner', '--no-wait'),
      ]);
      await page.getByRole('row', { name: 'learner Added, and has not called yet' }).waitFor();
      await see(page, 'Start it with --join and an empty directory');
      await see(page, `Start node ${added} at ${addressOf(added)} with --join`);
      await checkView(page, 'overview-changing');

      await cluster.bringBack(added);
      await page
        .getByRole('row', { name: `${added} Learner ${addressOf(added)} learner` })
        .waitFor();
      await page.getByText('The members are changing').waitFor({ state: 'detached' });
      await cluster.end(1, 'SIGKILL');
      await see(page, `The page now follows node ${added}`);
      await cluster.bringBack(1);
      await see(page, 'as node 1 sees it');

      await member('add', `${added}`, addressOf(added));
      await member('remove', '1');
      await page.waitForURL(urlOf(added));
      await see(page, `Node ${added} leads`);
      await page.goto(urlOf(1));
      await see(page, 'Node 1 is not a member');
      const link = page.getByRole('link', { name: `node ${added}`, exact: true });
      assert.equal(await link.getAttribute('href'), urlOf(added));
    }, NO_CONNECTION);
  });
}
