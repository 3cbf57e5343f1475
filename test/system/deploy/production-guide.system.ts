/**
 * Follows the production guide in docs/operate on test machines, and checks what it promises.
 *
 * Every command that changes a machine comes from the guide. This script adds what the guide says
 * in prose (copy a file), the failures, and the checks. It fails if it skips a command of the
 * guide.
 *
 * APEX_TEST_KV names an executable to use instead of building one.
 */
import assert from 'node:assert/strict';
import { copyFileSync, cpSync, existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe } from 'node:test';
import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { coverageTest, type Fixture, shared, systemTest } from '../harness/fixture.ts';
import { REPOSITORY, succeed } from '../harness/programs.ts';
import { eventually } from '../harness/repeat.ts';
import { Machine } from './machine.ts';
import { ADDED, grow, replaceMachine, shrink } from './members.ts';
import { Network } from './network.ts';
import { CURL, FIRST_NODES, instructions, Reader, skipped } from './reader.ts';
import {
  changeCertificates,
  changePasswords,
  checkClosed,
  checkFileModes,
  checkSecrets,
  closeOpenCluster,
  installCertificates,
  requireLogin,
} from './security.ts';

const NEEDS = ['root', 'ip', 'nft', 'curl', 'unshare', 'systemctl', 'prometheus', 'promtool'];
const NEW = 'the new machine';
const SETUP = ['Install', 'Firewall', 'Configure', 'Certificates', 'Require TLS and a login'];

const { APEX_TEST_KV } = process.env;
const executable = resolve(APEX_TEST_KV ?? join(REPOSITORY, 'dist/kv'));

async function healthOf(
  { monitor }: Reader,
  name: string,
): Promise<{ store: string; groups: { leader: number }[] }> {
  return JSON.parse(await monitor(`curl -sS -m 10 ${name}:9001/health`));
}

function copyRelease({ machines }: Reader): void {
  for (const { home } of machines.values()) {
    copyFileSync(executable, join(home, 'kv'));
    cpSync(join(REPOSITORY, 'deploy'), join(home, 'deploy'), { recursive: true });
  }
}

/** The first login at each node is slow, and `kv status` is not patient. */
function start({ follow }: Reader): Promise<void> {
  return eventually(async () => assert.match(await follow('Start'), /\nOK\nhello\n$/));
}

async function prepare(reader: Reader): Promise<void> {
  const { follow, nodes } = reader;
  copyRelease(reader);
  const onNode = async (name: string): Promise<void> => {
    for (const section of ['Install', 'Firewall', 'Configure']) await follow(section, 0, name);
  };
  await Promise.all([follow('Install', 0, 'monitor'), ...nodes.map(onNode)]);
}

async function formCluster(reader: Reader): Promise<void> {
  const { follow, monitor, write } = reader;
  await prepare(reader);
  await installCertificates(reader);
  await requireLogin(reader);
  await start(reader);
  assert.match(await follow('Add a user'), /\nOK\n.*FORBIDDEN/s);
  await checkClosed(reader);
  await checkFileModes(reader);
  assert.match(await follow('Logs'), /"event":"raft.role"/);
  assert.match(await follow('Change a setting'), /2147483648/);
  await write();
  // 28 is curl's status for a timeout.
  await monitor('ip address add 10.0.1.1/16 dev eth0');
  await assert.rejects(monitor('curl -m 1 --interface 10.0.1.1 kv1:9001/livez'), /ended with 28:/);
  await monitor('ip address delete 10.0.1.1/16 dev eth0');
}

async function formOpenCluster(reader: Reader): Promise<void> {
  await prepare(reader);
  await start(reader);
  await reader.write();
}

async function upgrade(reader: Reader): Promise<void> {
  const { follow, onNodes, verify } = reader;
  copyRelease(reader);
  assert.match(await follow('Upgrade'), new RegExp(`feature-level\t${FEATURE_LEVEL_MAX}\n`));
  await onNodes('cmp kv /proc/$(systemctl show -P MainPID apex-kv)/exe');
  for (const log of await onNodes('journalctl -u apex-kv -o cat')) {
    assert.match(log, /"event":"node.stopped"/);
  }
  await verify();
}

async function watch({ monitor, observe, write }: Reader): Promise<void> {
  await write();
  await observe('sum(apex_ready) == 3');
  await observe('sum(apex_gossip_members{state="alive"}) == 6');
  // The service's restrictions must not disable the native helper.
  await observe('count(apex_port_info{implementation="native"}) == 6');
  const read = (path: string): string => readFileSync(join(REPOSITORY, 'deploy', path), 'utf8');
  for (const { targets } of JSON.parse(read('grafana/dashboard.json')).panels) {
    for (const { expr } of targets) {
      await observe(expr.replaceAll('$job', 'apex-kv').replaceAll('$__rate_interval', '1m'));
    }
  }
  const used = read('prometheus/alerts.yml').match(/\b(apex|process)_\w+/g);
  for (const metric of new Set(used)) await observe(metric);
  // promtool wants all times in seconds. Operators count a certificate's life in days.
  const metrics = `${CURL} https://kv1:9001/metrics | grep -v apex_tls_certificate_days_left`;
  await monitor(`${metrics} | promtool check metrics`);
}

async function replace(reader: Reader): Promise<void> {
  const { follow, verify } = reader;
  const before = await healthOf(reader, 'kv2');
  await follow('Replace a node');
  assert.notEqual((await healthOf(reader, 'kv2')).store, before.store);
  await verify();
}

async function move(reader: Reader): Promise<void> {
  const { copy, execute, follow, machines, on, verify, write } = reader;
  await write();
  const before = await healthOf(reader, 'kv3');
  for (const path of ['tls/ca.crt', 'tls/node-3.crt', 'tls/node-3.key', 'admin.password']) {
    copy('monitor', path, NEW);
  }
  for (const one of instructions) {
    if (SETUP.includes(one.section) && one.machine === 'kv3') await execute(one, NEW);
  }
  await follow('Move a node', 0);
  await write();
  copy('kv3', 'apex-3.tar', NEW);
  await on('kv3').powerOff();
  await follow('Move a node', 1);
  machines.set('kv3', on(NEW));
  assert.equal((await healthOf(reader, 'kv3')).store, before.store);
  await verify();
}

async function loseLeader(reader: Reader): Promise<void> {
  const { follow, monitor, nodes, observe, on, verify } = reader;
  const leader = await eventually(async () =>
    on(`kv${(await healthOf(reader, 'kv1')).groups[0]!.leader}`),
  );
  await leader.powerOff();
  const others = nodes.filter((name) => on(name) !== leader);
  await eventually(() => monitor(`kv client ${others[0]}:7001 PUT elected yes`));
  await eventually(() => follow('One node is down'));
  await observe('ALERTS{alertname="ApexNodeDown"}');
  // Prometheus has followed the change of authority.
  await observe('sum(up{job="apex-kv"}) == 2');
  await leader.powerOn();
  await verify();
}

async function loseQuorum({ follow, monitor, observe, on, verify }: Reader): Promise<void> {
  await on('kv2').powerOff();
  await on('kv3').powerOff();
  await eventually(async () => {
    assert.match(await follow('The quorum is lost', 0), /QUORUM_LOST.*\nstill here\n$/s);
  });
  await observe('ALERTS{alertname="ApexQuorumLost"}');
  await on('kv2').powerOn();
  await monitor('kv healthcheck --wait 3m kv1:7001,kv2:7001');
  await on('kv3').powerOn();
  await verify();
}

/** The archive has run since the start, through all the changes and failures. */
async function backUpAndRestore(reader: Reader): Promise<void> {
  const { copy, follow, monitor, on, verify, write } = reader;
  assert.match(await follow('Back up', 1), /ok: cluster .*today.apexkv: /s);
  // Only kv1 keeps the writes after this.
  await follow('Restore', 0);
  await write();
  await verify();
  await on('kv2').run('systemctl stop apex-kv; rm -r /var/lib/apex-kv');
  assert.match(await follow('The quorum is lost', 1), /writes after .* may be missing/);
  copy('kv1', 'recovered.apexkv', 'monitor');
  await monitor('install -m 600 -o apex-kv recovered.apexkv /var/lib/apex-kv-backup');
  await restore(reader);
  assert.match(await monitor('kv config get'), /2147483648/);
  await monitor('systemctl disable --now apex-kv-backup');
}

/** From the second block on: the archive has stopped. */
async function restore({ distribute, follow, monitor, verify }: Reader): Promise<void> {
  distribute('restore.env', 'admin.password');
  await follow('Restore', 1);
  await follow('Restore', 2);
  await eventually(() => assert.rejects(monitor('kv client kv2:7001 PUT early 1'), /RESTORING/));
  await follow('Restore', 3);
  await verify();
  await monitor('kv client kv1:7001 --user app --password-file app.password GET app:greeting');
  await eventually(() => monitor('test $(ls /var/lib/apex-kv-backup/*-head.apexkv | wc -l) = 2'));
}

/** One member has only ever joined, and the others' files name a machine that is gone. */
async function restoreAfterReplacement(reader: Reader): Promise<void> {
  const { follow, monitor, onNodes, verify, write } = reader;
  await follow('Back up', 0);
  // The head comes before the first snapshot, and restores nothing alone.
  await eventually(() => monitor('ls /var/lib/apex-kv-backup/*-base-*.apexkv'));
  await follow('Restore', 0);
  await restore(reader);
  // The flag is still in their files.
  await onNodes('systemctl restart apex-kv');
  await write();
  await verify();
  await monitor('systemctl disable --now apex-kv-backup');
}

async function printLogs({ machines }: Reader): Promise<void> {
  for (const machine of new Set(machines.values())) {
    if (!machine.isOn) continue;
    console.error(`--- ${machine.name}\n${await machine.run('journalctl -n 25').catch(String)}`);
  }
}

type Steps = Readonly<Record<string, (reader: Reader) => Promise<void>>>;

const CLOSED_STORY: Steps = {
  'install and form the cluster': formCluster,
  'start Prometheus': async ({ follow }) => void (await follow('Monitor')),
  'start the archive': async ({ follow }) => void (await follow('Back up', 0)),
  upgrade,
  'replace a node': replace,
  'every panel and alert has data': watch,
  'renew the certificates, and change the authority': changeCertificates,
  'change passwords': changePasswords,
  'no secret is shown or stored': checkSecrets,
  'move a node': move,
  'lose the leader': loseLeader,
  'lose the quorum': loseQuorum,
  'back up and restore': backUpAndRestore,
};

const OPEN_STORY: Steps = {
  'form an open cluster': formOpenCluster,
  'close it': closeOpenCluster,
  'grow to five nodes': grow,
  'shrink to three': shrink,
  'replace a machine': replaceMachine,
  'restore onto the new members': restoreAfterReplacement,
};

/** In the order of their addresses. */
const MACHINES = ['monitor', ...FIRST_NODES, NEW, ...ADDED];

const built = shared(async (fixture) => {
  const building = instructions.find(({ section }) => section === 'Build')!;
  skipped.delete(building);
  if (APEX_TEST_KV === undefined) {
    await fixture.step('build', () => succeed(['bash', '-ec', building.commands]));
  }
  assert.ok(existsSync(executable), `${executable} does not exist`);
});

function story(title: string, further: readonly string[], steps: Steps): void {
  const tell = async (fixture: Fixture): Promise<void> => {
    await built();
    const [network, reader] = [new Network(fixture), new Reader()];
    for (const name of ['monitor', ...FIRST_NODES, ...further]) {
      const address = `10.0.0.1${MACHINES.indexOf(name)}`;
      const host = name === NEW ? 'kv3-new' : name;
      const machine = new Machine(host, address, network, fixture.folder);
      reader.machines.set(name, machine);
      fixture.defer(() => machine.powerOff());
      await machine.powerOn();
    }
    try {
      for (const [name, step] of Object.entries(steps))
        await fixture.step(name, () => step(reader));
    } catch (error) {
      await printLogs(reader);
      throw error;
    }
  };
  systemTest(title, tell, { needs: NEEDS });
}

// The stories mostly wait, so they run side by side.
describe('the production guide', { concurrency: true }, () => {
  story('closed: a cluster with TLS and logins is run, fails and is restored', [NEW], CLOSED_STORY);
  story('open: a cluster gets TLS and logins, and changes its members', ADDED, OPEN_STORY);
});

coverageTest('coverage: every command of the guide has run', () =>
  assert.deepEqual([...skipped], []),
);
