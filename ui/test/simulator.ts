import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { WHOLE_SCHEDULE } from '../../sim/run/schedule.ts';
import { button, checkView, run, type Site, see, textOf, until } from './browser.ts';

/** Every run fails with this known bug. */
const MUTANT = 'canary';

/** Collects the values of the progress bar in `shown`. */
const RECORD_PROGRESS = `{
  window.shown = new Set();
  new MutationObserver(() => {
    const bar = document.querySelector('progress');
    if (bar !== null) shown.add(bar.value);
  }).observe(document.body, { subtree: true, attributeFilter: ['value'] });
}`;

export function simulatorTests(site: Site): void {
  test('a seed gives the digest of the command line, and one can step and share a moment', () =>
    site.visit(async (page) => {
      await page.goto(site.url(1, 'simulator'));
      await see(page, 'It does not touch your cluster');
      await see(page, 'No simulation has run yet');
      await checkView(page, 'simulator-idle');
      assert.equal(page.workers().length, 0);
      await page.goto(site.url(1, 'simulator?seed=none'));
      await see(page, 'A seed is a whole number');
      await page.getByLabel('Seed').fill('1');
      await page.getByLabel('Nodes').selectOption('Nodes: 3');
      await button(page, 'Disks').click();
      await page.evaluate(RECORD_PROGRESS);
      await button(page, 'Run').click();
      const flags = '--seed 1 --nodes 3 --faults net,process,clock,client,admin';
      const digest = /digest (\w{16})/.exec(await run('sim/cli/main.ts', ...flags.split(' ')))![1]!;
      await see(page, `npm run sim -- ${flags}`);
      assert(await page.getByText(digest).isVisible(), `the digest is not ${digest}`);
      const shown: number[] = await page.evaluate('[...shown]');
      assert(shown.length > 2, `the bar showed only ${shown}`);
      assert.deepEqual(
        shown,
        shown.toSorted((left, right) => left - right),
      );
      console.log(`digest of ${flags}: ${digest}`);

      const time = () => textOf(page.getByRole('timer'));
      const cluster = () => page.locator('.graph').getAttribute('aria-label');
      while (!(await cluster())!.includes('Leader')) await button(page, 'Next event').click();
      const elected = await time();
      await button(page, 'Previous event').click();
      await until(async () => (await time()) !== elected);
      await button(page, 'Next event').click();
      await until(async () => (await time()) === elected);
      await button(page, 'Play').click();
      await until(async () => (await time()) !== elected);
      await button(page, 'Copy link').click();
      await see(page, /Link (copied|is in the address bar)/);
      const shared = [await time(), await cluster()];
      await checkView(page, 'simulator');
      await page.reload();
      assert.deepEqual([await time(), await cluster()], shared);
    }));

  test("a failing run's schedule opens at the failure", () =>
    site.visit(
      async (page) => {
        const out = join(site.cluster.folder, 'mutant');
        assert.equal(await run('ui/build.ts', '--mutant', MUTANT, '--out', out), '');
        const body = readFileSync(globSync(join(out, 'worker-*.js'))[0]!);
        await page
          .context()
          .route('**/worker-*.js', (route) =>
            route.fulfill({ body, contentType: 'text/javascript' }),
          );
        await page.goto(site.url(1, 'simulator?seed=none'));
        const open = (text: string) =>
          page.getByLabel('Open schedule').setInputFiles({
            name: 'run.json',
            mimeType: 'application/json',
            buffer: Buffer.from(text),
          });
        await open('not JSON');
        await see(page, 'This is not a schedule file');
        await open(`\ufeff${JSON.stringify({ seed: '1', nodes: 3, schedule: WHOLE_SCHEDULE })}`);
        const printed = await run(
          'sim/cli/main.ts',
          '--seed',
          '1',
          '--nodes',
          '3',
          '--mutant',
          MUTANT,
        );
        const [, checker, message] = /seed 1 {2}([\w-]+): (.*)/.exec(printed)!;
        await see(page, `Seed 1 violates ${checker}`);
        assert((await textOf(page.locator('.story [aria-current=step]'))).includes(message!));
        await checkView(page, 'simulator-failure');
      },
      null,
      {},
    ));
}
