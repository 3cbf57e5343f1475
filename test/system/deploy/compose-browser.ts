/**
 * Uses the whole dashboard from a browser on the compose file's host. image.system.ts runs it:
 *
 *   compose-browser.ts PID BIND:PORT:CONTAINER:PORT…
 *
 * It publishes the ports as Docker's proxy does, so a node sees the bridge's address. PID is node 1,
 * which it kills.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { pipeline } from 'node:stream';
import { chromium } from 'playwright-core';
import { findChromium } from '../../../scripts/engines/chromium-engine.ts';
import { eventually } from '../harness/repeat.ts';

const [pid, ...published] = process.argv.slice(2);
for (const mapping of published) {
  const [bind, outer, host, inner] = mapping.split(':');
  const proxy = net.createServer((socket) => {
    pipeline(socket, net.connect(Number(inner), host), socket, () => {});
  });
  await once(proxy.listen(Number(outer), bind).unref(), 'listening');
}

const browser = await chromium.launch({ executablePath: findChromium(null) });
const page = await browser.newPage();
page.setDefaultTimeout(180_000);
const see = (text: string | RegExp) => page.getByText(text).first().waitFor();
const open = (name: string) => page.getByRole('link', { name, exact: true }).click();

async function send(command: string): Promise<void> {
  await page.getByRole('textbox', { name: 'Command' }).fill(command);
  await page.keyboard.press('Enter');
}

try {
  await page.goto('http://127.0.0.1:9001/ui/');
  await see('The cluster can lose 1 node');
  await open('Console');
  await eventually(async () => {
    await send('PUT composed by-the-console');
    await page.getByText('OK', { exact: true }).first().waitFor({ timeout: 5000 });
  });
  await open('Keys');
  await open('composed');
  const value = page.getByRole('textbox', { name: 'Value as text' });
  await eventually(async () => assert.equal(await value.inputValue(), 'by-the-console'));
  await open('Logs');
  for (const port of [7001, 7002, 7003]) await see(`clients at port ${port}`);

  process.kill(Number(pid), 'SIGKILL');
  await see('Node 1, which served this page, does not answer');
  await see(/as node [23] sees it/);
  await see('the link to node 1 is down');
} catch (error) {
  console.error(`The page showed:\n${(await page.textContent('body'))?.slice(0, 2000)}`);
  throw error;
} finally {
  await browser.close();
}
