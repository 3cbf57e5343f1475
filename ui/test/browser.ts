/**
 * Chromium, a real cluster of three, and the checks that every view must pass.
 *
 * With APEX_UI_SHOTS=DIR, each checked view is saved there in both themes and at phone width.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import axe from 'axe-core';
import {
  type Browser,
  type BrowserContextOptions,
  chromium,
  type Locator,
  type Page,
} from 'playwright-core';
import { ApexClient } from '../../clients/js/apex_kv.mjs';
import { findChromium } from '../../scripts/engines/chromium-engine.ts';
import { Cluster } from '../../test/system/harness/cluster.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** Only catches hangs. */
const TIMEOUT_MS = 180_000;
const DESKTOP = { width: 1360, height: 860 };
const PHONE = { width: 375, height: 740 };
const LOOKS = [
  { name: 'phone', colorScheme: 'light', size: PHONE },
  { name: 'dark', colorScheme: 'dark', size: DESKTOP },
  { name: 'light', colorScheme: 'light', size: DESKTOP },
] as const;
const { APEX_UI_SHOTS } = process.env;

/** Runs a script of the repository. Returns its output, whatever its exit status. */
export async function run(script: string, ...args: string[]): Promise<string> {
  const done = promisify(execFile)(process.execPath, [script, ...args], { cwd: ROOT });
  const { stdout, stderr } = await done.catch((error) => error);
  return stdout + stderr;
}

export async function until(isReached: () => boolean | Promise<boolean>): Promise<void> {
  const giveUpAt = performance.now() + TIMEOUT_MS;
  while (!(await isReached())) {
    assert(performance.now() < giveUpAt, `never true: ${isReached}`);
    await sleep(50);
  }
}

export class Site {
  readonly cluster: Cluster;
  readonly client: ApexClient;
  readonly #browser: Browser;

  private constructor(cluster: Cluster, browser: Browser) {
    this.cluster = cluster;
    this.#browser = browser;
    const addresses = cluster.ids.map((id) => cluster.address(id));
    this.client = new ApexClient(addresses, { timeoutMs: TIMEOUT_MS });
  }

  static async open(): Promise<Site> {
    const executablePath = findChromium(null);
    process.stderr.write(await run('ui/build.ts', '--if-stale'));
    const folder = mkdtempSync(join(tmpdir(), 'apex-kv-ui-'));
    const cluster = await Cluster.boot({ name: 'dashboard', folder }, false);
    return new Site(cluster, await chromium.launch({ executablePath }));
  }

  url(node: number, hash = ''): string {
    return `http://${this.cluster.httpAddress(node)}/ui/#/${hash}`;
  }

  kv(...words: string[]): Promise<string> {
    const { host, port } = this.cluster.address(3);
    return run('src/main.ts', 'client', `${host}:${port}`, ...words);
  }

  /** Runs `work` in a new tab. Every error in its console fails, except those that are expected. */
  async visit(
    work: (page: Page) => Promise<void>,
    expected: RegExp | null = null,
    options: BrowserContextOptions = {},
  ): Promise<void> {
    const context = await this.#browser.newContext({
      viewport: DESKTOP,
      reducedMotion: 'reduce',
      // The proxy's certificate is self-signed.
      ignoreHTTPSErrors: true,
      ...options,
    });
    context.setDefaultTimeout(TIMEOUT_MS);
    const page = await context.newPage();
    const errors: string[] = [];
    page.on('console', (message) => message.type() === 'error' && errors.push(message.text()));
    page.on('pageerror', (error) => errors.push(`${error.stack}`));
    try {
      await work(page);
      assert.deepEqual(
        errors.filter((error) => !expected?.test(error)),
        [],
      );
    } catch (error) {
      const text = await textOf(page.locator('body'));
      console.error(`${errors.join('\n')}\nThe page showed:\n${text.slice(0, 2000)}`);
      throw error;
    } finally {
      await context.close();
    }
  }

  async close(): Promise<void> {
    await this.#browser.close();
    await this.client.close();
    await this.cluster.close();
    rmSync(this.cluster.folder, { recursive: true });
  }
}

export const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

export const textOf = async (part: Locator): Promise<string> => (await part.textContent()) ?? '';

export const see = (page: Page, text: string | RegExp) => page.getByText(text).first().waitFor();

/** In both themes and on a phone: nothing is wider than the window, and axe finds nothing serious. */
export async function checkView(page: Page, view: string): Promise<void> {
  await page.evaluate(axe.source);
  for (const { name, colorScheme, size } of LOOKS) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize(size);
    await page.locator(`html[data-theme=${colorScheme}]`).waitFor();
    // Charts follow the window's width a frame later.
    await until(() => page.evaluate('document.documentElement.scrollWidth <= innerWidth'));
    const violations: axe.Result[] = await page.evaluate(
      "axe.run({ preload: false, resultTypes: ['violations'] }).then((all) => all.violations)",
    );
    if (APEX_UI_SHOTS)
      await page.screenshot({ path: join(APEX_UI_SHOTS, `${view}-${name}.png`), fullPage: true });
    const serious = violations
      .filter(({ impact }) => impact === 'serious' || impact === 'critical')
      .map(
        ({ id, nodes: [first] }) =>
          `${view}, ${name}: ${id}: ${first?.html} ${first?.failureSummary}`,
      );
    assert.deepEqual(serious, []);
  }
}
