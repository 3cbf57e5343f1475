/** Follows the sections of the production guide on TLS and users. */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../harness/repeat.ts';
import { ADDRESSES, CURL, instructions, type Reader } from './reader.ts';

const ANONYMOUS = 'env -u APEX_USER -u APEX_PASSWORD_FILE';
const PLAIN = `${ANONYMOUS} -u APEX_TLS_CA`;
const PIDS = 'systemctl show -P MainPID apex-kv';

export async function installCertificates({ distribute, follow }: Reader): Promise<void> {
  await follow('Certificates', 0);
  distribute('tls/ca.crt', 'tls/node-ID.crt', 'tls/node-ID.key');
  await follow('Certificates', 1);
}

export async function requireLogin({ distribute, follow }: Reader): Promise<void> {
  await follow('Require TLS and a login', 0);
  distribute('admin.password');
  await follow('Require TLS and a login', 1);
}

export async function checkClosed({ monitor }: Reader): Promise<void> {
  const refused = (command: string, error: RegExp) =>
    eventually(() => assert.rejects(monitor(command), error));
  await Promise.all([
    refused(`${PLAIN} kv client kv1:7001 GET k1`, /TLS_REQUIRED/),
    refused(`${ANONYMOUS} kv client kv2:7001 GET k1`, /AUTH_REQUIRED/),
    refused('curl -fsS kv3:9001/metrics', /error: 403/),
    refused('curl -fsS --cacert tls/ca.crt https://kv3:9001/metrics', /error: 401/),
    monitor('curl -fsS kv1:9001/livez'),
  ]);
}

export async function checkFileModes({ on }: Reader): Promise<void> {
  const as = (user: string, test: string) =>
    on('kv1').run(`setpriv --reuid ${user} --regid $(id -g ${user}) --clear-groups test ${test}`);
  for (const file of ['node.key', 'admin.password']) {
    await as('nobody', `! -r /etc/apex-kv/${file}`);
    await as('apex-kv', `-r /etc/apex-kv/${file} -a ! -w /etc/apex-kv/${file}`);
  }
  await as('nobody', '! -r /var/lib/apex-kv/apex-1/admin-secret');
}

/** Waits until each node uses its certificate from `folder`, and trusts so many authorities. */
async function untilLoaded(
  { nodes, on }: Reader,
  folder: string,
  authorities: number,
): Promise<void> {
  for (const [at, name] of nodes.entries()) {
    const { serialNumber } = new X509Certificate(
      readFileSync(join(on('monitor').home, `${folder}/node-${at + 1}.crt`)),
    );
    await eventually(async () => {
      const line = await on(name).run('journalctl -u apex-kv -o cat | grep tls.reloaded | tail -1');
      const loaded = JSON.parse(line);
      assert.deepEqual([loaded.serial, loaded.authorities], [serialNumber, authorities]);
    });
  }
}

export async function changeCertificates(reader: Reader): Promise<void> {
  const { distribute, follow, monitor, onNodes, verify, write } = reader;
  const pids = await onNodes(PIDS);
  await follow('Renew certificates', 0);
  distribute('tls/node-ID.crt', 'tls/node-ID.key');
  await follow('Renew certificates', 1);
  await untilLoaded(reader, 'tls', 1);

  await follow('Change the authority', 0);
  distribute('tls/ca.crt');
  await follow('Change the authority', 1);
  await untilLoaded(reader, 'tls', 2);
  distribute('tls-new/node-ID.crt', 'tls-new/node-ID.key');
  await follow('Renew certificates', 1);
  await untilLoaded(reader, 'tls-new', 2);
  await write();
  await follow('Change the authority', 2);
  distribute('tls/ca.crt');
  await follow('Change the authority', 1);
  await untilLoaded(reader, 'tls', 1);

  const old = '--tls-cert tls-old/node-1.crt --tls-key tls-old/node-1.key';
  await assert.rejects(monitor(`kv client kv2:7001 ${old} PING`), /TLS_FAILED/);
  await verify();
  assert.deepEqual(await onNodes(PIDS), pids, 'a node has restarted');
}

export async function changePasswords({ copy, follow, monitor }: Reader): Promise<void> {
  const asApp = (file: string): Promise<string> =>
    monitor(`kv client ${ADDRESSES} --user app --password-file ${file} GET app:greeting`);
  await monitor('cp app.password app-old.password; cp admin.password admin-old.password');
  await follow('Change a password', 0);
  await Promise.all(['app-old.password', 'app.password'].map(asApp));
  await follow('Change a password', 1);
  await Promise.all([
    asApp('app.password'),
    assert.rejects(asApp('app-old.password'), /AUTH_FAILED/),
  ]);

  await follow("The admin's password is lost");
  copy('kv1', 'admin.password', 'monitor');
  const old = `kv client ${ADDRESSES} --password-file admin-old.password GET k1`;
  await eventually(() => assert.rejects(monitor(old), /AUTH_FAILED/));
  await eventually(() => monitor('for id in 1 2 3; do kv client kv$id:7001 GET k1; done'));
}

/** Searches everything that the nodes show, and their data, for each password and private key. */
export async function checkSecrets({ monitor, nodes, on, onNodes }: Reader): Promise<void> {
  const firstLines = 'for key in tls*/*.key; do sed -n 3p $key; done';
  const passwords = 'cat *.password /etc/prometheus/apex-kv.password';
  const secrets = (await monitor(`${passwords}; ${firstLines}`)).trimEnd().split('\n');
  secrets.push(...(await onNodes('tr -d "\\n" < /var/lib/apex-kv/apex-?/admin-secret')));
  const paths = ['metrics', 'health', 'api/v1/status', 'api/v1/cluster', 'api/v1/logs'];
  const commands = [
    'SLOWLOG GET 128',
    'CLIENT LIST',
    'INFO everything',
    'CONFIG GET *',
    'ACL LIST',
  ];
  const shown = await Promise.all([
    ...nodes.flatMap((name) => [
      monitor(`${CURL} ${paths.map((path) => `https://${name}:9001/${path}`).join(' ')}`),
      monitor(`printf '%s\\n' '${commands.join("' '")}' | kv client ${name}:7001`),
      on(name).run(`journalctl -o cat; cat /proc/$(${PIDS})/{cmdline,environ} /etc/apex-kv.env`),
    ]),
  ]);
  const text = shown.join('\n');
  assert.match(text, /access\.login-failed/);
  assert.deepEqual(
    secrets.filter((secret) => text.includes(secret)),
    [],
  );
  const patterns = secrets.map((secret) => `-e '${secret}'`).join(' ');
  const search = `grep -rlF --exclude admin-secret ${patterns} /var/lib/apex-kv || test $? = 1`;
  assert.deepEqual(await onNodes(search), ['', '', '']);
}

export async function closeOpenCluster(reader: Reader): Promise<void> {
  const { follow, monitor, observe, verify, write } = reader;
  const section = 'Secure a running cluster';
  await installCertificates(reader);
  await follow(section, 0);
  // The programs that have not moved yet go on.
  await write();
  await follow(section, 1);
  await follow('Add a user');
  await follow('Monitor');
  const search = instructions.find((one) => one.section === section && one.block === 2)!;
  const straggler = 'exec 3<>/dev/tcp/kv2/7001; echo PING >&3; read -r <&3';
  const found = await monitor(`${straggler}\n${search.commands}`);
  assert.match(found, /kind="client",encrypted="false"\} 1\n.* user=default/s);
  await eventually(async () => {
    const lines = (await follow(section, 2)).trimEnd().split('\n');
    assert.deepEqual(
      lines.filter((line) => !/^apex_tls_connections\S+ 0$/.test(line)),
      [],
    );
    assert.equal(lines.length, 9);
  });
  await follow(section, 3);
  const requiredAt = Date.now() / 1000;
  await follow(section, 4);
  await checkClosed(reader);
  await verify();
  await observe(`count(timestamp(apex_ready) > ${requiredAt}) == 3`);
}
