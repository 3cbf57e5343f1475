/** The page with the keys of etcd's API. */
import { test } from 'node:test';
import { button, checkView, type Site, see } from './browser.ts';

export function etcdTests(site: Site): void {
  const { host, port } = site.cluster.address(2);
  const post = (path: string, body: object) =>
    fetch(`http://${host}:${port}/v3/kv/${path}`, { method: 'POST', body: JSON.stringify(body) });
  const put = (key: string, value: string) => post('put', { key: btoa(key), value: btoa(value) });

  test("it lists etcd's keys in pages, and shows a key's versions back to the compaction", async () => {
    for (const replicas of [1, 2, 3]) await put('/web', `{"replicas": ${replicas}000}`);
    await Promise.all(Array.from({ length: 101 }, (_, at) => put(`/pods/${1000 + at}`, '')));
    await post('compaction', { revision: 3 });
    await site.visit(async (page) => {
      await page.goto(site.url(1, 'etcd'));
      await see(page, '102 keys');
      await page.getByRole('link', { name: 'Next keys' }).click();
      await page.getByRole('link', { name: '/web' }).click();
      await see(page, '3000');
      await button(page, 'v2').click();
      await see(page, 'Version 2, written at revision 3');
      await see(page, '2000');
      await see(page, 'A compaction has removed');
      await checkView(page, 'etcd');
      await page.getByLabel('Prefix').fill('/pods/100');
      await see(page, '10 keys');
    });
  });
}
