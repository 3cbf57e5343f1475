/**
 * Follows the production guide in docs/operate on test machines, and checks what it promises.
 *
 *   node scripts/deploy/production.ts [--kv EXECUTABLE] [--from COMMIT] [--story closed|open]
 *
 *   --kv     uses this executable instead of building one
 *   --from   forms the open cluster with that commit, and upgrades it before closing it
 *   --story  follows only the cluster that starts closed, or the one that starts open
 *
 * Every command that changes a machine comes from the guide. This script adds what the guide says
 * in prose (copy a file), the failures, and the checks. It fails if it skips a command of the
 * guide.
 */
import assert from 'node:assert/strict';
import { copyFileSync, cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { FEATURE_LEVEL_MAX } from '../../../src/core/settings.ts';
import { Machine } from './machine.ts';
import { ADDED, grow, replaceMachine, shrink } from './members.ts';
import { Network } from './network.ts';
import {
  type Defer,
  eventually,
  REPOSITORY,
  run,
  runTest,
  start as startProcess,
  step,
} from './processes.ts';
import {
  CURL,
  copy,
  distribute,
  execute,
  follow,
  instructions,
  machines,
  monitor,
  NODES,
  observe,
  on,
  onNodes,
  skipped,
  verify,
  write,
} from './reader.ts';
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

const TOOLS = ['ip', 'nft', 'curl', 'unshare', 'systemctl', 'prometheus', 'promtool'];
const NEW = 'the new machine';
const SETUP = ['Install', 'Firewall', 'Configure', 'Certificates', 'Require TLS and a login'];

const { values: flags } = parseArgs({
  options: {
    kv: { type: 'string' },
    from: { type: 'string' },
    story: { type: 'string' },
    skipped: { type: 'string' },
  },
});
const executable = resolve(flags.kv ?? join(REPOSITORY, 'dist/kv'));

async function healthOf(name: string): Promise<{ store: string; groups: { leader: number }[] }> {
  return JSON.parse(await monitor(`curl -sS -m 10 ${name}:9001/health`));
}

function copyRelease(): void {
  for (const { home } of machines.values()) {
    copyFileSync(executable, join(home, 'kv'));
    cpSync(join(REPOSITORY, 'deploy'), join(home, 'deploy'), { recursive: true });
  }
}

/** Replaces the nodes' `kv` with a launcher for the sources of an earlier commit. */
async function copyCommit(commit: string): Promise<void> {
  for (const name of NODES) {
    const old = join(on(name).home, '../opt');
    const script = `git archive "$0" | tar -xC "$1"
      cp -aL node_modules "$1" && cp "$3" "$1/node"
      printf '#!/bin/sh\\nexec /opt/node /opt/src/main.ts "$@"\\n' > "$2/kv"`;
    await run(['bash', '-ec', script, commit, old, on(name).home, process.execPath]);
  }
}

/** The first login at each node is slow, and `kv status` is not patient. */
const start = (): Promise<void> =>
  eventually(async () => assert.match(await follow('Start'), /\nOK\nhello\n$/));

async function prepare(): Promise<void> {
  copyRelease();
  const onNode = async (name: string): Promise<void> => {
    for (const section of ['Install', 'Firewall', 'Configure']) await follow(section, 0, name);
  };
  await Promise.all([follow('Install', 0, 'monitor'), ...NODES.map(onNode)]);
}

async function formCluster(): Promise<void> {
  await prepare();
  await installCertificates();
  await requireLogin();
  await start();
  assert.match(await follow('Add a user'), /\nOK\n.*FORBIDDEN/s);
  await checkClosed();
  await checkFileModes();
  assert.match(await follow('Logs'), /"event":"raft.role"/);
  assert.match(await follow('Change a setting'), /2147483648/);
  await write();
  // 28 is curl's status for a timeout.
  await monitor('ip address add 10.0.1.1/16 dev eth0');
  await assert.rejects(monitor('curl -m 1 --interface 10.0.1.1 kv1:9001/livez'), /status 28/);
  await monitor('ip address delete 10.0.1.1/16 dev eth0');
}

async function formOpenCluster(): Promise<void> {
  await prepare();
  if (flags.from !== undefined) {
    await copyCommit(flags.from);
    await onNodes('install -m 755 kv /usr/local/bin/kv');
  }
  await start();
  await write();
  if (flags.from !== undefined) await upgrade();
}

async function upgrade(): Promise<void> {
  copyRelease();
  assert.match(await follow('Upgrade'), new RegExp(`featureLevel\t${FEATURE_LEVEL_MAX}\n`));
  await onNodes('cmp kv /proc/$(systemctl show -P MainPID apex-kv)/exe');
  for (const log of await onNodes('journalctl -u apex-kv -o cat')) {
    assert.match(log, /"event":"node.stopped"/);
  }
  await verify();
}

async function watch(): Promise<void> {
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

async function replace(): Promise<void> {
  const before = await healthOf('kv2');
  await follow('Replace a node');
  assert.notEqual((await healthOf('kv2')).store, before.store);
  await verify();
}

async function move(): Promise<void> {
  await write();
  const before = await healthOf('kv3');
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
  assert.equal((await healthOf('kv3')).store, before.store);
  await verify();
}

async function loseLeader(): Promise<void> {
  const leader = await eventually(async () => on(`kv${(await healthOf('kv1')).groups[0]!.leader}`));
  await leader.powerOff();
  const others = NODES.filter((name) => on(name) !== leader);
  await eventually(() => monitor(`kv client ${others[0]}:7001 PUT elected yes`));
  await eventually(() => follow('One node is down'));
  await observe('ALERTS{alertname="ApexNodeDown"}');
  // Prometheus has followed the change of authority.
  await observe('sum(up{job="apex-kv"}) == 2');
  await leader.powerOn();
  await verify();
}

async function loseQuorum(): Promise<void> {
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
async function backUpAndRestore(): Promise<void> {
  assert.match(await follow('Back up', 1), /ok: cluster .*today.apexkv: /s);
  // Only kv1 keeps the writes after this.
  await follow('Restore', 0);
  await write();
  await verify();
  await on('kv2').run('systemctl stop apex-kv; rm -r /var/lib/apex-kv');
  assert.match(await follow('The quorum is lost', 1), /writes after .* may be missing/);
  copy('kv1', 'recovered.apexkv', 'monitor');
  await monitor('install -m 600 -o apex-kv recovered.apexkv /var/lib/apex-kv-backup');
  await restore();
  assert.match(await monitor('kv config get'), /2147483648/);
  await monitor('systemctl disable --now apex-kv-backup');
}

/** From the second block on: the archive has stopped. */
async function restore(): Promise<void> {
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
async function restoreAfterReplacement(): Promise<void> {
  await follow('Back up', 0);
  // The head comes before the first snapshot, and restores nothing alone.
  await eventually(() => monitor('ls /var/lib/apex-kv-backup/*-base-*.apexkv'));
  await follow('Restore', 0);
  await restore();
  // The flag is still in their files.
  await onNodes('systemctl restart apex-kv');
  await write();
  await verify();
  await monitor('systemctl disable --now apex-kv-backup');
}

async function printLogs(): Promise<void> {
  for (const machine of new Set(machines.values())) {
    if (!machine.isOn) continue;
    console.error(`--- ${machine.name}\n${await machine.run('journalctl -n 25').catch(String)}`);
  }
}

async function closedStory(): Promise<void> {
  await step('install and form the cluster', formCluster);
  await step('start Prometheus', () => follow('Monitor'));
  await step('start the archive', () => follow('Back up', 0));
  await step('upgrade', upgrade);
  await step('replace a node', replace);
  await step('every panel and alert has data', watch);
  await step('renew the certificates, and change the authority', changeCertificates);
  await step('change passwords', changePasswords);
  await step('no secret is shown or stored', checkSecrets);
  await step('move a node', move);
  await step('lose the leader', loseLeader);
  await step('lose the quorum', loseQuorum);
  await step('back up and restore', backUpAndRestore);
}

async function openStory(): Promise<void> {
  await step('form an open cluster', formOpenCluster);
  await step('close it', closeOpenCluster);
  await step('grow to five nodes', grow);
  await step('shrink to three', shrink);
  await step('replace a machine', replaceMachine);
  await step('restore onto the new members', restoreAfterReplacement);
}

const STORIES: Readonly<Record<string, readonly [() => Promise<void>, readonly string[]]>> = {
  closed: [closedStory, [NEW]],
  open: [openStory, ADDED],
};
/** In the order of their addresses. */
const MACHINES = ['monitor', ...NODES, NEW, ...ADDED];

async function tell(story: string, folder: string, defer: Defer): Promise<void> {
  const [steps, further] = STORIES[story] ?? assert.fail(`there is no story ${story}`);
  const network = new Network();
  defer(() => network.remove());
  for (const name of ['monitor', ...NODES, ...further]) {
    const address = `10.0.0.1${MACHINES.indexOf(name)}`;
    const machine = new Machine(name === NEW ? 'kv3-new' : name, address, network, folder);
    machines.set(name, machine);
    defer(() => machine.powerOff());
    await machine.powerOn();
  }
  defer(() => process.exitCode === 1 && printLogs());
  await steps();
  const left = [...skipped].map((one) => instructions.indexOf(one));
  if (flags.skipped !== undefined) writeFileSync(flags.skipped, JSON.stringify(left));
}

/** Each story has its own process and network. They mostly wait, so they run side by side. */
async function tellAll(folder: string, defer: Defer): Promise<void> {
  const runs = Object.keys(STORIES).map(async (story) => {
    const file = join(folder, story);
    const own = ['--kv', executable, '--story', story, '--skipped', file];
    const from = flags.from === undefined ? [] : ['--from', flags.from];
    const { child, ended } = startProcess([
      process.execPath,
      import.meta.filename,
      ...own,
      ...from,
    ]);
    child.stdout!.pipe(process.stdout);
    child.stderr!.pipe(process.stderr);
    defer(() => child.kill('SIGTERM') && ended);
    assert.equal(await ended, 0, `the story of the ${story} cluster has failed`);
    return JSON.parse(readFileSync(file, 'utf8')) as number[];
  });
  const lists = await Promise.all(runs);
  const never = instructions.filter((_, at) => lists.every((left) => left.includes(at)));
  assert.deepEqual(never, [], 'these commands of the guide did not run');
}

await runTest(TOOLS, async (folder, defer) => {
  const building = instructions.find(({ section }) => section === 'Build')!;
  skipped.delete(building);
  if (flags.kv === undefined) await step('build', () => run(['bash', '-ec', building.commands]));
  assert.ok(existsSync(executable), `${executable} does not exist`);
  await (flags.story === undefined ? tellAll(folder, defer) : tell(flags.story, folder, defer));
});
