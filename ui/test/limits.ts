/** Single nodes that run out of memory, of disk space or of CPU time. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Page } from 'playwright-core';
import { ApexClient } from '../../clients/js/apex_kv.mjs';
import type { NodeStatus } from '../../src/operator/status/types.ts';
import { Cluster } from '../../test/system/harness/cluster.ts';
import { CURRENT, LAUNCHER, type Program } from '../../test/system/harness/node-process.ts';
import { button, checkView, run, type Site, see, textOf, until } from './browser.ts';
import { enter } from './console.ts';

const MIB = 2 ** 20;
const PATIENT = { timeoutMs: 180_000, stallTimeoutMs: 180_000 };

const open = (page: Page, name: string) => page.getByRole('link', { name, exact: true }).click();

async function bootNode(t: TestContext, folder: string, flags: string[], program = CURRENT) {
  const argsOf = (own: readonly string[]) => ['serve', ...own, '--wal-dir', folder, ...flags];
  const cluster = await Cluster.boot({ name: 'limits', folder, size: 1, argsOf }, false, [program]);
  const client = new ApexClient([cluster.address(1)], PATIENT);
  t.after(() => client.close().then(() => cluster.close()));
  const origin = `http://${cluster.httpAddress(1)}`;
  const capacity = async () =>
    ((await (await fetch(`${origin}/api/v1/status`)).json()) as NodeStatus).capacity!;
  return { cluster, client, capacity, url: `${origin}/ui/#/` };
}

/** Repeats `write` until it is refused with this code. */
async function fill(code: string, write: () => Promise<unknown>): Promise<void> {
  await assert.rejects(async () => {
    for (;;) await write();
  }, new RegExp(code));
}

export function limitTests(site: Site): void {
  test('a memory that fills up is a warning, and the pages rank what lies in memory', async (t) => {
    const folder = join(site.cluster.folder, 'memory');
    const flags = ['--memory-limit', '512MiB', '--quota', '2GiB'];
    const { cluster, client, capacity, url } = await bootNode(t, folder, flags);
    const documents = Array.from({ length: 20 }, (_, at) => `doc:${at}`);
    for (const key of documents) await client.call(['JSON.SET', key, '$', `"${'x'.repeat(5000)}"`]);
    await client.call(['RPUSH', 'queue:old', ...Array(2000).fill('x'.repeat(2000))]);
    for (let at = 0; at < 20; at++) await client.call(['SETRANGE', `cold:${at}`, 7 * MIB, 'x']);
    let count = 0;
    const value = Buffer.alloc(240);
    const write = () =>
      client.call([
        'MSET',
        ...Array.from({ length: 4000 }, () => [`small:${count++}`, value]).flat(),
      ]);

    await site.visit(async (page) => {
      await page.goto(url);
      const isHigh = async () =>
        (await capacity()).limits.some((it) => it.usedBytes > 0.82 * it.limitBytes);
      while (!(await isHigh())) await write();
      await see(page, 'MEMORY_NEARLY_FULL');
      await see(page, /^memory [89]\d % full$/);
      await see(page, 'of 512 MiB');
      assert.equal(await page.getByText('Healthy').count(), 0);
      await fill('MEMORY_FULL|OOM', write);
      await see(page, /^memory (9[5-9]|1\d\d) % full$/);
      await checkView(page, 'overview-memory-full');

      await open(page, 'Memory');
      await see(page, 'All keys were read');
      const rows = page.getByLabel('Table of prefixes').locator('tbody tr');
      assert.match(await textOf(rows.nth(1)), /^small:[\d.]+ MiB (> )?9\d %[\d.]+ MiB 4\d %/);
      assert.match(await textOf(rows.filter({ hasText: 'cold:' })), /B < 1 %140 MiB/);
      const figures = await textOf(page.getByRole('row', { name: /^1 memory, / }));
      assert.match(figures, /^1memory, \d+ % of 112 MiB512 MiB112 MiB1\d\d MiB1\d\d MiB/);
      await checkView(page, 'memory-full');
      await page.setViewportSize({ width: 375, height: 740 });
      const cell = (await page.getByRole('cell', { name: /^memory, / }).boundingBox())!;
      assert(cell.x + cell.width <= 375, 'the first limit is off the edge of a phone');
      await page.setViewportSize({ width: 1360, height: 860 });
      await button(page, 'By size').click();
      await until(async () =>
        /^cold:140 MiB 5\d %[\d.]+ K?i?B < 1 %/.test(await textOf(rows.nth(1))),
      );
      assert.match(await textOf(rows.nth(3)), /^queue:[\d.]+ MiB \d %1\d\d KiB/);

      const { blockingReads } = await capacity();
      await page.goto(`${url}keys?prefix=doc:`);
      await until(async () => (await page.locator('.list .type').count()) === documents.length);
      assert.equal((await capacity()).blockingReads, blockingReads);
    });
    const table = await run(
      'src/main.ts',
      'memory',
      '--http',
      cluster.httpAddress(1),
      '-o',
      'table',
    );
    assert.match(
      table,
      /OF MEMORY.*\n.*\n +0 +small:\* +[\d.]+ MiB +4\d % +[\d.]+ MiB +(> )?9\d %/,
    );
    assert.match(table, /ranked by memory/);
    assert.match(await run('src/main.ts', 'status', cluster.nodes()), /MEMORY_NEARLY_FULL/);
  });
}

export function smallMachineTests(site: Site): void {
  test('a full disk is shown and refuses an edit, and a slow machine still sets a password', async (t) => {
    const folder = join(site.cluster.folder, 'disk');
    const mount = 'mkdir -p "$0" && mount -t tmpfs -o size=200m none "$0" && exec "$@"';
    const program: Program = [
      'unshare',
      '--mount',
      'sh',
      '-c',
      mount,
      join(folder, 'apex-1'),
      LAUNCHER,
    ];
    const { cluster, client, url } = await bootNode(t, folder, ['--quota', '1GiB'], program);
    await client.put('note', 'stored');

    await site.visit(async (page) => {
      await page.goto(`${url}console`);
      await enter(page, 'PING');
      await page.getByRole('textbox', { name: 'Command' }).fill('ACL SETUSER slow on >secret');
      cluster.signal(1, 'SIGSTOP');
      await page.keyboard.press('Enter');
      // For ten seconds the node gets too little time to hash a password.
      for (let second = 0; second < 10; second++) {
        cluster.signal(1, 'SIGSTOP');
        await sleep(990);
        cluster.signal(1, 'SIGCONT');
        await sleep(10);
      }
      assert.equal(await textOf(page.locator('.turn').nth(1).locator('pre').nth(1)), 'OK');

      let count = 0;
      await fill('DISK_FULL', () => client.put(`file:${count++}`, Buffer.alloc(4 * MIB)));
      await open(page, 'Overview');
      await see(page, 'DISK_FULL');
      await see(page, 'disk 100 % full');
      assert.equal(await page.getByText('Healthy').count(), 0);
      await checkView(page, 'overview-disk-full');
      await page.goto(`${url}keys?key=note`);
      const text = page.getByRole('textbox', { name: 'Value as text' });
      await text.fill('typed');
      await button(page, 'Save').click();
      await page.getByRole('alert').getByText('DISK_FULL').waitFor();
      assert.deepEqual([await text.inputValue(), await client.get('note')], ['typed', 'stored']);
      await button(page, 'Delete').click();
      await button(page, 'Delete the key').click();
      await until(async () => (await client.get('note')) === null);
    });
  });
}
