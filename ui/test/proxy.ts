/** The dashboard behind a real nginx with TLS, configured as docs/operate/dashboard.md says. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { freePort, HOST } from '../../src/runtime/testing/ports.ts';
import { button, checkView, type Site, see, until } from './browser.ts';

const MANUAL = new URL('../../docs/operate/dashboard.md', import.meta.url);
const CERTIFICATE =
  'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -keyout key -out certificate';
const TEMPORARY = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];

/** The manual's location at /kv/, and one that marks requests as proxied at /marked/. */
function configuration(folder: string, port: number, node: string): string {
  const documented = /```nginx\n(.*?)```/s.exec(readFileSync(MANUAL, 'utf8'))![1]!;
  return `daemon off; master_process off; pid ${folder}/pid; events {}
    http {
      access_log off;
      ${TEMPORARY.map((kind) => `${kind}_temp_path ${folder}/${kind};`).join(' ')}
      server {
        listen ${HOST}:${port} ssl;
        ssl_certificate ${folder}/certificate;
        ssl_certificate_key ${folder}/key;
        ${documented.replace('127.0.0.1:9001', node).replace('/etc/nginx', folder)}
        location /marked/ { proxy_pass http://${node}/; proxy_set_header X-Real-IP $remote_addr; }
      }
    }`;
}

export function proxyTests(site: Site): void {
  let origin = '';
  let stop = async (): Promise<void> => {};

  before(async () => {
    const folder = join(site.cluster.folder, 'nginx');
    mkdirSync(folder);
    execFileSync('openssl', CERTIFICATE.split(' '), { cwd: folder, stdio: 'pipe' });
    writeFileSync(join(folder, 'apex-kv.passwords'), 'ada:{PLAIN}secret\n');
    const port = await freePort(new Set());
    const file = join(folder, 'nginx.conf');
    writeFileSync(file, configuration(folder, port, site.cluster.httpAddress(2)));
    const { PATH } = process.env;
    const env = { PATH: `${PATH}:/usr/sbin` };
    const nginx = spawn('nginx', ['-e', 'stderr', '-c', file], { env, stdio: 'inherit' });
    await once(nginx, 'spawn');
    const exited = once(nginx, 'exit');
    stop = async () => {
      nginx.kill('SIGKILL');
      await exited;
    };
    // nginx writes this file once it listens.
    await until(() => nginx.exitCode !== null || existsSync(join(folder, 'pid')));
    assert.equal(nginx.exitCode, null);
    origin = `https://${HOST}:${port}`;
  });
  after(() => stop());

  test('the page follows the cluster, saves a key and runs a command; events arrive', () =>
    site.visit(
      async (page) => {
        await site.client.put('proxied', 'before');
        await page.goto(`${origin}/kv/ui/#/keys?key=proxied`);
        await see(page, 'as node 2 sees it');
        await page.getByRole('textbox', { name: 'Value as text' }).fill('after');
        await button(page, 'Save').click();
        await see(page, '· saved');
        assert.equal(await site.client.get('proxied'), 'after');
        await page.getByRole('link', { name: 'Console' }).click();
        await page.getByRole('textbox', { name: 'Command' }).fill('DEL proxied');
        await page.keyboard.press('Enter');
        await until(async () => (await site.client.get('proxied')) === null);
        const self = await page.evaluate(`new Promise((resolve) => {
          new EventSource('../api/v1/events')
            .addEventListener('cluster', ({ data }) => resolve(JSON.parse(data).self));
        })`);
        assert.equal(self, 2);
      },
      null,
      { httpCredentials: { username: 'ada', password: 'secret' } },
    ));

  test('a proxy that names the client shows the cluster, but no key', () =>
    site.visit(async (page) => {
      await page.goto(`${origin}/marked/ui/#/keys`);
      await see(page, 'as node 2 sees it');
      await see(page, 'has the header x-real-ip');
      await checkView(page, 'keys-proxied');
    }));
}
