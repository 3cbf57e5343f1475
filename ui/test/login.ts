/** The login, against a second cluster that requires TLS and has `default` off. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { Page } from 'playwright-core';
import { ApexClient } from '../../clients/js/apex_kv.mjs';
import { Cluster } from '../../test/system/harness/cluster.ts';
import { button, checkView, type Site, see, textOf, until } from './browser.ts';
import { enter } from './console.ts';

const ADMIN_PASSWORD = 'the admin’s password';
const APP_PASSWORD = 'app-password';
const NO_CONNECTION = /^Failed to load resource: net::ERR_/;

const open = (page: Page, name: string) => page.getByRole('link', { name, exact: true }).click();
const seeForm = (page: Page) => page.getByLabel('Password').waitFor();

/** A node that has just started may not know its users yet. */
async function submit(page: Page, user: string, password: string): Promise<void> {
  await page.getByLabel('User', { exact: true }).fill(user);
  await page.getByLabel('Password').fill(password);
  await until(async () => {
    const answered = page.waitForResponse((response) => response.request().method() === 'POST');
    await button(page, 'Log in').click();
    return (await answered).headers()['x-apex-status'] !== '503';
  });
}

async function logIn(page: Page, user: string, password: string): Promise<void> {
  await submit(page, user, password);
  await button(page, 'Log out').waitFor();
}

export function loginTests(site: Site): void {
  let cluster: Cluster;
  let admin: ApexClient;
  const url = (node: number, hash = ''): string =>
    `https://localhost:${cluster.address(node).port + 2000}/ui/#/${hash}`;

  before(async () => {
    const passwordFile = join(site.cluster.folder, 'admin-password');
    writeFileSync(passwordFile, ADMIN_PASSWORD);
    const folder = join(site.cluster.folder, 'closed');
    const own = ['--admin-password-file', passwordFile, '--http-url', 'https://localhost:{port}'];
    const argsOf = (flags: readonly string[]) => ['serve', ...flags, ...own, '--wal-dir', folder];
    cluster = await Cluster.boot({ name: 'login', folder, tls: 'require', argsOf }, false);
    const access = { tls: { caFile: cluster.authority.ca }, user: 'admin', passwordFile };
    admin = new ApexClient([cluster.address(1)], {
      ...access,
      redirects: false,
      timeoutMs: 180_000,
    });
    await admin.put('app:greeting', 'hello');
    await admin.put('payroll', 'hidden');
    for (const index of ['own 1 app:', 'payroll 1 pay', 'shared 2 app: payroll']) {
      const [name, ...prefixes] = index.split(' ');
      await admin.call(['FT.CREATE', name!, 'PREFIX', ...prefixes, 'SCHEMA', 'kind', 'TAG']);
    }
    await admin.call([
      'ACL',
      'SETUSER',
      'app',
      'on',
      `>${APP_PASSWORD}`,
      '~app:*',
      '+@all',
      '-@admin',
    ]);
  });
  after(async () => {
    await admin?.close();
    await cluster?.close();
  });

  test('an admin logs in, uses every page, and logs out in all tabs', () =>
    site.visit(async (page) => {
      await page.goto(url(1, 'keys?key=payroll'));
      await submit(page, 'admin', 'wrong');
      await see(page, 'AUTH_FAILED');
      await checkView(page, 'login');
      await logIn(page, 'admin', ADMIN_PASSWORD);
      await page.getByRole('textbox', { name: 'Value as text' }).fill('edited');
      await button(page, 'Save').click();
      await see(page, '· saved');
      await open(page, 'Logs');
      await see(page, `clients at port ${cluster.address(3).port}`);
      await see(page, 'admin logged in to the dashboard');
      const stored = JSON.stringify(await page.context().storageState());
      assert.doesNotMatch(
        stored + (await page.evaluate('JSON.stringify(sessionStorage)')),
        /password/,
      );
      const second = await page.context().newPage();
      await second.goto(url(1));
      await see(second, 'The cluster can lose 1 node');
      await button(page, 'Log out').click();
      await Promise.all([seeForm(page), seeForm(second)]);
    }));

  test('a restricted user sees only its keys, until it is turned off', () =>
    site.visit(async (page) => {
      await page.goto(url(1, 'keys'));
      await logIn(page, 'app', APP_PASSWORD);
      await page.getByRole('link', { name: 'app:greeting' }).waitFor();
      assert.doesNotMatch(await textOf(page.locator('body')), /payroll/);
      await checkView(page, 'keys-restricted');
      await page.getByRole('link', { name: 'app:greeting' }).click();
      await button(page, 'Copy').click();
      await page.getByLabel('New name').fill('elsewhere');
      await button(page, 'Copy the key').click();
      await see(page, 'The user app may not write the key elsewhere in database 0');
      await page.getByLabel('New name').fill('app:copy');
      await button(page, 'Copy the key').click();
      await page.getByRole('heading', { name: 'app:copy' }).waitFor();
      await page.getByLabel('Prefix or pattern').fill('app:c*');
      await button(page, 'Delete all that match…').click();
      await button(page, 'Delete 1 key').click();
      await see(page, '1 key was deleted');
      await page.keyboard.press('Escape');
      await page.getByLabel('Prefix or pattern').fill('*roll');
      await see(page, 'FORBIDDEN');
      await page.getByLabel('Prefix or pattern').fill('');
      await page.getByRole('link', { name: 'app:greeting' }).waitFor();
      assert.equal(await page.getByRole('alert').count(), 0);
      await open(page, 'Search');
      await page.getByRole('row', { name: /^shared.*only some of its keys/ }).waitFor();
      await page.getByRole('row', { name: /^own app:\* HASH 0 0/ }).waitFor();
      assert.doesNotMatch(await textOf(page.locator('body')), /payroll/);
      await open(page, 'Memory');
      await page.getByRole('link', { name: 'app:greeting' }).waitFor();
      await see(page, 'Hit ratio');
      assert.doesNotMatch(await textOf(page.locator('body')), /payroll/);
      await checkView(page, 'memory-restricted');
      await open(page, 'all keys');
      await see(page, 'FORBIDDEN');
      await open(page, 'Activity');
      await see(page, 'Hot keys and clients need the right admin');
      await checkView(page, 'activity-restricted');
      await open(page, 'Overview');
      await see(page, 'Last snapshot');
      await open(page, 'Logs');
      await see(page, 'Logs need the right admin');
      await open(page, 'Audit');
      await see(page, 'The audit trail needs the right admin');
      await checkView(page, 'audit-restricted');
      await open(page, 'Console');
      assert.equal(await enter(page, 'GET app:greeting'), 'hello');
      assert.match(await enter(page, 'GET payroll'), /^FORBIDDEN/);
      assert.match(await enter(page, 'FT._LIST'), /^(?!.*payroll).*own/s);
      await admin.call(['ACL', 'SETUSER', 'app', 'off']);
      await seeForm(page);
    }));

  test('the login holds when the page follows another node, and after the restart', () =>
    site.visit(async (page) => {
      await page.goto(url(1));
      await logIn(page, 'admin', ADMIN_PASSWORD);
      await see(page, 'The cluster can lose 1 node');
      await cluster.end(1, 'SIGKILL');
      await see(page, 'Node 1, which served this page, does not answer');
      await open(page, 'Logs');
      await see(page, 'the link to node 1 is down');
      await open(page, 'Console');
      await see(page, 'The node does not answer');
      await cluster.bringBack(1);
      await see(page, 'as node 1 sees it');
      assert.equal(await enter(page, 'ACL WHOAMI'), 'admin');
    }, NO_CONNECTION));
}
