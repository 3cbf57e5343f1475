/** The pages that show the live cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Page } from 'playwright-core';
import { keyRing } from '../../src/core/router/ring.ts';
import { button, checkView, type Site, see, textOf, until } from './browser.ts';

/** Chromium itself reports each connection to a dead node. */
const NO_CONNECTION = /^Failed to load resource: net::ERR_/;

const tile = (page: Page, title: string) =>
  textOf(page.locator('.tile', { hasText: title }).locator('strong').first());

/** Keeps the cluster busy while `work` runs. */
async function underLoad({ client }: Site, work: () => Promise<void>): Promise<void> {
  let isWanted = true;
  const load = (async () => {
    for (let round = 0; isWanted; round++) {
      await client.put(`load:${round % 50}`, 'x');
      await Promise.all(Array.from({ length: 20 }, (_, at) => client.get(`load:${at}`)));
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  })();
  await work().finally(() => {
    isWanted = false;
  });
  await load;
}

export function clusterTests(site: Site): void {
  test('the first view is at most 300 kB, all from the node, and without the simulator', () =>
    site.visit(
      async (page) => {
        const loaded: Promise<[string, number]>[] = [];
        page.on('requestfinished', (request) => {
          loaded.push(request.sizes().then((sizes) => [request.url(), sizes.responseBodySize]));
        });
        await page.goto(site.url(1));
        await see(page, 'The cluster can lose 1 node');
        const files = await Promise.all(loaded);
        const bytes = files.reduce((sum, [, size]) => sum + size, 0);
        console.log(`first view: ${bytes} bytes in ${files.length} files`);
        assert(bytes > 10_000 && bytes <= 300_000);
        for (const [url] of files)
          assert.match(url, /^http:\/\/127\.0\.0\.1:\d+\/(api\/|ui\/(?!worker))/);
        await checkView(page, 'overview-idle');
      },
      null,
      {},
    ));

  test('an open page causes no client connection and no request', () =>
    site.visit(async (page) => {
      const counts = async (): Promise<string[]> => {
        const metrics = await (await fetch(`http://${site.cluster.httpAddress(1)}/metrics`)).text();
        return metrics.match(
          /^apex_(ops_total|client_connections|request_duration_seconds_count).*/gm,
        )!;
      };
      const before = await counts();
      await page.goto(site.url(1));
      await until(async () => (await tile(page, 'Requests a second')) === '0');
      assert.deepEqual(await counts(), before);
    }));

  test('under load the busiest page gets at most two updates a second, of at most 64 kB', () =>
    site.visit(async (page) => {
      const sizes: number[] = [];
      page.on('response', (response) => {
        if (/\/cluster(\/logs|\?)/.test(response.url()))
          sizes.push(Number(response.headers()['content-length']));
      });
      const startedAt = performance.now();
      await page.goto(site.url(2, 'logs'));
      await underLoad(site, () => until(() => sizes.length >= 10));
      const seconds = (performance.now() - startedAt) / 1000;
      console.log(
        `${sizes.length} updates in ${seconds.toFixed(1)} s, at most ${Math.max(...sizes)} bytes`,
      );
      // The first view and the first lines come at once. A slow machine only lowers the rate.
      assert(sizes.length - 2 <= 2 * seconds);
      assert(Math.max(...sizes) <= 64_000);
    }));

  test('overview and latency show the load', () =>
    site.visit(async (page) => {
      await page.goto(site.url(2));
      await underLoad(site, async () => {
        await until(async () => /^[1-9]/.test(await tile(page, 'Requests a second')));
        await until(async () => Number(await tile(page, 'Keys')) === (await site.client.count()));
        await checkView(page, 'overview');
        await page.getByRole('link', { name: 'Latency' }).click();
        await button(page, 'Writes').click();
        await button(page, 'Last minute').click();
        await until(async () => /\d (µs|ms|s)$/.test(await tile(page, 'Median')));
        assert.match(await textOf(page.getByRole('row', { name: /^replicate/ })), /\d (µs|ms|s)/);
        await checkView(page, 'latency');
      });
    }));

  test('a new page shows the earlier load and election, and names its periods', () =>
    site.visit(async (page) => {
      const leader = await site.cluster.untilLeader();
      await page.goto(site.url(3));
      await see(page, new RegExp(`elections: node ${leader} won term \\d+ at`));
      assert.equal(await page.locator('.plot-empty').count(), 0);
      await see(page, 'p99 latency, last 10 s');
      await see(page, 'Latency per 5 s');
    }));

  test('eight tabs of one browser all load', () =>
    site.visit(async (first) => {
      for (let tabs = 0; tabs < 8; tabs++) {
        const page = tabs === 0 ? first : await first.context().newPage();
        await page.goto(site.url(1, 'ring'));
        await see(page, 'as node 1 sees it');
      }
    }));

  test("the ring names a key's group and leader", () =>
    site.visit(async (page) => {
      await page.goto(site.url(1, 'ring'));
      await page.getByLabel('Key', { exact: true }).fill('{cart:7}:items');
      await until(async () =>
        page.getByText(`node ${await site.cluster.leader()} at 127.0.0.1`).isVisible(),
      );
      await page
        .getByLabel('Groups', { exact: true })
        .and(page.locator('select'))
        .selectOption('Preview: 8 groups');
      const tag = Buffer.from('cart:7');
      await page
        .locator('dd', { hasText: `group ${keyRing(9).ownerOf(tag, 0, tag.length)}` })
        .waitFor();
      await checkView(page, 'ring');
    }));

  test('the logs of all nodes are merged by time, and can be filtered', () =>
    site.visit(async (page) => {
      await page.goto(site.url(1, 'logs'));
      await page.getByLabel('Search the logs').fill('CLIENTS AT PORT');
      await until(async () => (await page.locator('.log li').count()) === 3);
      await page.getByLabel('Node', { exact: true }).selectOption('Node 3');
      await until(async () => (await page.locator('.log li').count()) === 1);
      await see(page, `clients at port ${site.cluster.address(3).port}`);
      await button(page, 'Errors').click();
      await see(page, 'No line matches');
      await page.reload();
      await see(page, 'clients at port');
      const times: string[] = await page.evaluate(
        "[...document.querySelectorAll('time')].map((each) => each.dateTime)",
      );
      assert.deepEqual(times, times.toSorted().reverse());
      await checkView(page, 'logs');
    }));

  test('the keyboard reaches the pages, and the chosen theme stays', () =>
    site.visit(async (page) => {
      await page.goto(site.url(1));
      await see(page, 'Requests a second');
      for (const key of ['Tab', 'Tab', 'Tab', 'Enter']) await page.keyboard.press(key);
      await page.locator('h1:focus', { hasText: 'Keys' }).waitFor();
      await button(page, 'Use the dark theme').click();
      await page.reload();
      await page.locator('html[data-theme=dark]').waitFor();
    }));
}

export function failureTests(site: Site): void {
  const { cluster } = site;
  const seeNewLeader = (page: Page, dead: number) =>
    see(page, new RegExp(`Node [^${dead}] leads term \\d+\\. If a node fails now`));

  test('a killed leader is seen without a reload, and so are a lost quorum and the recovery', () =>
    site.visit(async (page) => {
      const leader = await cluster.untilLeader();
      const [home, third] = cluster.others(leader) as [number, number];
      await page.goto(site.url(home));
      await see(page, 'The cluster can lose 1 node');
      await cluster.end(leader, 'SIGKILL');
      await seeNewLeader(page, leader);
      await page.getByRole('row', { name: `${leader} Down` }).waitFor();
      await see(page, 'If the disk is lost, start it empty');
      await see(page, new RegExp(`elections: node [^${leader}] won term`));
      // A page that opens now cannot know what the dead node served.
      await page.reload();
      await see(page, new RegExp(`times without figures from nodes? [\\d, ]*${leader}`));
      const legend = page.getByRole('img', { name: 'Reads and writes a second' });
      assert.doesNotMatch(await textOf(legend.locator('.u-series', { hasText: 'reads' })), /\d/);
      assert.equal(await page.getByText('No requests in the last').count(), 0);
      await checkView(page, 'overview-degraded');
      await cluster.end(third, 'SIGKILL');
      await see(page, 'QUORUM_LOST');
      await see(page, 'There is no working leader');
      assert.doesNotMatch(await textOf(page.locator('.problems')), /start it empty/);
      await checkView(page, 'overview-unavailable');
      await page.getByRole('link', { name: 'Search' }).click();
      assert.doesNotMatch(await textOf(page.locator('.search').getByRole('alert')), /applied/);
      await page.goBack();
      await cluster.bringBack(leader, third);
      await see(page, 'The cluster can lose 1 node');
    }));

  test('if the killed leader served the page, the page follows another node and returns', () =>
    site.visit(async (page) => {
      const leader = await cluster.untilLeader();
      await page.goto(site.url(leader));
      await see(page, 'The cluster can lose 1 node');
      await cluster.end(leader, 'SIGKILL');
      await see(page, `Node ${leader}, which served this page, does not answer`);
      await seeNewLeader(page, leader);
      await page.getByRole('link', { name: 'Logs' }).click();
      await see(page, `the link to node ${leader} is down`);
      await see(page, `No new lines from node ${leader}`);
      await page.getByRole('link', { name: 'Keys' }).click();
      await see(page, 'The node does not answer');
      await checkView(page, 'keys-without-node');
      await cluster.bringBack(leader);
      await see(page, `as node ${leader} sees it`);
    }, NO_CONNECTION));
}
