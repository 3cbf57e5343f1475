/**
 * Chromium, a real cluster of three, and the checks that every view must pass.
 *
 * With APEX_UI_LOOKS=one, axe checks each view in only one of its three looks.
 * With APEX_UI_SHOTS=DIR, each checked view is saved there in both themes and at phone width.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { crc32 } from 'node:zlib';
import type axe from 'axe-core';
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
/** The dark look differs from the light one only in its colours. */
const COLOUR_RULES = ['color-contrast', 'link-in-text-block'];
const AXE = readFileSync(new URL(import.meta.resolve('axe-core/axe.min.js')), 'utf8');
/** Those that tests listen to. */
const TAB_EVENTS = [
  'console',
  'pageerror',
  'framenavigated',
  'request',
  'requestfinished',
  'response',
];
const { APEX_UI_LOOKS, APEX_UI_SHOTS } = process.env;

/** Runs a script of the repository. Returns its output, whatever its exit status. */
export async function run(script: string, ...args: string[]): Promise<string> {
  const env = { NODE_COMPILE_CACHE: join(ROOT, 'node_modules/.cache/kv'), ...process.env };
  const done = promisify(execFile)(process.execPath, [script, ...args], { cwd: ROOT, env });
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

async function resetTab(page: Page, origins: ReadonlySet<string>): Promise<void> {
  for (const event of TAB_EVENTS) page.removeAllListeners(event);
  for (const other of page.context().pages()) if (other !== page) await other.close();
  await page.goto('about:blank');
  const session = await page.context().newCDPSession(page);
  for (const origin of origins) {
    await session.send('Storage.clearDataForOrigin', { origin, storageTypes: 'local_storage' });
  }
  await session.detach();
}

export class Site {
  readonly cluster: Cluster;
  readonly client: ApexClient;
  readonly #browser: Browser;
  /** A new tab costs Chromium more time than most tests. */
  readonly #spareTabs: Page[] = [];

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

  /**
   * Runs `work` in a blank tab without stored data. Every error in its console fails, except those
   * that are expected. With `options` it gets a profile of its own, and so an empty cache.
   */
  async visit(
    work: (page: Page) => Promise<void>,
    expected: RegExp | null = null,
    options: BrowserContextOptions | null = null,
  ): Promise<void> {
    const page = (options === null ? this.#spareTabs.pop() : null) ?? (await this.#newTab(options));
    const errors: string[] = [];
    const origins = new Set<string>();
    page.on('console', (message) => message.type() === 'error' && errors.push(message.text()));
    page.on('pageerror', (error) => errors.push(`${error.stack}`));
    page.on('framenavigated', (frame) => origins.add(new URL(frame.url()).origin));
    try {
      await work(page);
      assert.deepEqual(
        errors.filter((error) => !expected?.test(error)),
        [],
      );
    } catch (error) {
      const text = await textOf(page.locator('body'));
      console.error(`${errors.join('\n')}\nThe page showed:\n${text.slice(0, 2000)}`);
      await page.context().close();
      throw error;
    }
    if (options !== null) return await page.context().close();
    await resetTab(page, origins);
    this.#spareTabs.push(page);
  }

  async #newTab(options: BrowserContextOptions | null): Promise<Page> {
    const context = await this.#browser.newContext({
      viewport: DESKTOP,
      reducedMotion: 'reduce',
      // The proxy's certificate is self-signed.
      ignoreHTTPSErrors: true,
      ...options,
    });
    context.setDefaultTimeout(TIMEOUT_MS);
    return await context.newPage();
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
  if (await page.evaluate("typeof axe === 'undefined'")) await page.evaluate(`${AXE};null`);
  const only = APEX_UI_LOOKS === 'one' ? LOOKS[crc32(view) % LOOKS.length]!.name : null;
  for (const { name, colorScheme, size } of LOOKS) {
    if (only !== null && name === 'dark' && name !== only) continue;
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize(size);
    await page.locator(`html[data-theme=${colorScheme}]`).waitFor();
    // Charts follow the window's width a frame later.
    await until(() => page.evaluate('document.documentElement.scrollWidth <= innerWidth'));
    if (only !== null && name !== only) continue;
    const rules = colorScheme === 'dark' && only === null ? { runOnly: COLOUR_RULES } : {};
    const options = JSON.stringify({ preload: false, resultTypes: ['violations'], ...rules });
    const violations: axe.Result[] = await page.evaluate(
      `axe.run(${options}).then((all) => all.violations)`,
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
