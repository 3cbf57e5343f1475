/** A cluster of several groups, with one replica each so that one dead node stops some. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { ApexClient } from '../../clients/js/apex_kv.mjs';
import { keyRing } from '../../src/core/router/ring.ts';
import { untilSettled } from '../../test/system/groups/placement.ts';
import { Cluster } from '../../test/system/harness/cluster.ts';
import { checkView, type Site, see, textOf, until } from './browser.ts';
import { editMember, rename, save } from './busy-keys.ts';

const FLAGS = ['--groups', '4', '--replicas', '1', '--quota', '16MiB'];
const KEYS = 100;

export function groupTests(site: Site): void {
  test('the pages show where the groups live, their keys and load, and those that are lost; an edit moves between them', async (t) => {
    const folder = join(site.cluster.folder, 'groups');
    const serve = ['serve', '--wal-dir', folder, ...FLAGS];
    const argsOf = (own: readonly string[], id: number) => [...serve, ...own, `--zone=rack-${id}`];
    const cluster = await Cluster.boot({ name: 'groups', folder, argsOf }, false);
    const client = new ApexClient([cluster.address(1)], { timeoutMs: 180_000 });
    t.after(() => cluster.close());
    const keys = Array.from({ length: KEYS }, (_, at) => `${at}`);
    const write = () => Promise.all(keys.map((key) => client.put(key, 'x')));
    await write();
    const { groups } = await untilSettled(cluster, cluster.ids);
    const [, second] = groups.filter(({ homes }) => homes[0] !== 1);
    const lost = second!.homes[0]!;

    await site.visit(async (page) => {
      const url = `http://${cluster.httpAddress(1)}/ui/#/`;
      const ring = keyRing(groups.length);
      const groupOf = (key: string) => ring.ownerOf(Buffer.from(key), 0, key.length);
      const target = keys.map((key) => `to${key}`).find((key) => groupOf(key) !== groupOf('doc'))!;
      await client.call(['JSON.SET', 'doc', '$', '{"views":0,"title":"Old"}']);
      await page.goto(`${url}keys?key=doc`);
      await editMember(page, 'title', '"New"');
      await rename(page, target);
      await client.call(['JSON.NUMINCRBY', target, '$.views', 1]);
      await save(page);
      assert.equal(await client.call(['JSON.GET', target]), '{"views":1,"title":"New"}');
      await client.call(['DEL', target]);

      await page.goto(url);
      await see(page, '4 groups share the keys');
      await page.locator('.tile', { hasText: `Keys${KEYS}` }).waitFor();
      await page.getByRole('link', { name: 'See where the groups live' }).click();
      const row = page.locator('.group-roles tbody tr').nth(second!.id - 1);
      await until(
        async () => (await textOf(row.locator('.group-role').nth(lost - 1))) === 'Leader',
      );
      await until(async () => {
        await write();
        return /^[1-9]/.test(await textOf(row.locator('td').nth(5)));
      });
      await see(page, `rack-${lost}`);

      await client.close();
      await cluster.end(lost, 'SIGKILL');
      await see(page, 'Some keys are not served');
      await until(async () => (await textOf(row.locator('.group-role').nth(lost - 1))) === 'Down');
      await checkView(page, 'ring-groups');
      await page.getByRole('link', { name: 'Overview' }).click();
      await see(page, 'Partly unavailable');
    });
  });
}
