/** A site is lost and returns, by the manual's commands, under BullMQ with Sentinel, TLS and users. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { EXIT } from '../../../src/base/exit.ts';
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { eventually } from '../harness/repeat.ts';
import { installPackages } from '../redis/install.ts';
import { Operator } from './operator.ts';
import { startPrometheus } from './prometheus.ts';
import { Shop } from './shop.ts';

const ADMIN_PASSWORD = 'of-the-admin';
const ALERTS = 'ALERTS{alertname=~"ApexStandby.*"}';
const HEALTHY = `min(apex_standby_source_up) == 1 and max(apex_standby_lag_seconds) < 60 unless on () ${ALERTS}`;

interface Stage {
  readonly folder: string;
  readonly east: Cluster;
  readonly west: Cluster;
  readonly operator: Operator;
  readonly shop: Shop;
  readonly observe: (query: string) => Promise<void>;
}

const at = (site: string): string => `--nodes ${site}:7001 --tls-ca ${site}.crt`;

async function setUp({ east, operator, shop, observe }: Stage): Promise<void> {
  await operator.type(`kv client ${at('east')} ACL SETUSER shop on '>sale' '~bull:*' '&*' +@all`);
  await operator.type(`kv client ${at('east')} ACL SETUSER leaver on '>bye' '~*' +@all`);
  await shop.start(east);
  await shop.end('stop');
  for (const block of [1, 2, 3]) await operator.follow(`Set up a standby ${block}`);
  await observe(HEALTHY);
  assert.match(await operator.follow('Set up a standby 4'), /; 0 differ/);
  const follows = new RegExp(`follows .*${east.nodes()}.*, with a lag of`);
  assert.match(await operator.follow('Watch a standby 1'), follows);
  assert.match(await operator.type(`kv status ${at('west')}`), follows);
  await shop.start(east);
}

async function loseImporter({ east, operator, shop, observe }: Stage): Promise<void> {
  await operator.end('SIGKILL');
  await shop.rest();
  await shop.end('stop');
  await observe('ALERTS{alertname="ApexStandbyImporterDown",alertstate="firing"}');
  for (const line of [operator.block('Watch a standby 1'), `kv doctor ${at('west')}`]) {
    const { status, stdout, stderr } = await operator.try(line);
    assert.match(stdout + stderr, /IMPORTER_SILENT/);
    assert.equal(status, EXIT.CLUSTER_UNHEALTHY);
  }
  await operator.startService().untilSaid(/caught up/);
  await observe(HEALTHY);
  await shop.start(east);
}

/** The importer dies first, so some jobs are certain to exist only at the lost site. */
async function loseSite({ east, west, operator, shop }: Stage): Promise<void> {
  await assert.rejects(operator.follow('Promote a standby 1'), /--force/);
  await operator.end('SIGKILL');
  await shop.rest();
  await Promise.all(east.ids.map((id) => east.end(id, 'SIGKILL')));
  await shop.kill();
  assert.match(await operator.follow('Promote a standby 1'), /writes after \S+ may be missing/);
  await shop.start(west);
  await operator.type(`kv client ${at('west')} ACL DELUSER leaver`);
}

async function goBack({ east, operator, shop, observe }: Stage): Promise<void> {
  for (const id of east.ids) east.start(id);
  await eventually(() => east.untilReady());
  await assert.rejects(operator.follow('Go back 4'), /taken over/);
  await assert.rejects(operator.follow('Go back 1'), /has \d+ connection.*add --clients-moved/s);
  const said = await operator.type(`${operator.block('Go back 1').trim()} --clients-moved`);
  console.log(said);
  // The advised flags must reach both sites. A comparison would wait, so a reopening tries them.
  const [, advised] = /next, run `kv standby follow (.*)`/.exec(said)!;
  assert.match(await operator.type(`kv standby reopen ${advised}`), /takes writes already/);
  operator.start(operator.block('Go back 2'));
  await eventually(() => operator.type(`kv standby status ${at('east')}`));
  await shop.end('stop');
  await operator.follow('Go back 3');
  assert.equal(await operator.end(), EXIT.OK);
  await shop.start(east);
  const leaver = await operator.try(
    `APEX_USER=leaver APEX_PASSWORD=bye kv client ${at('east')} GET a`,
  );
  assert.equal(leaver.status, EXIT.NOT_AUTHORISED);
  assert.match(await operator.follow('Go back 4'), /saved 0 keys and 0 other changes/);
  await observe(HEALTHY);
}

async function countJobs({ folder, west, operator, shop }: Stage): Promise<void> {
  assert.match(await operator.follow('The saved writes 1'), /imported \d\d+ keys/);
  await shop.end('stop');
  await operator.follow('Switch over 1');
  await shop.start(west);
  await shop.end('drain');
  const lines = readFileSync(join(folder, 'only-east.jsonl'), 'utf8').trimEnd().split('\n');
  const saved = lines
    .map((line) => JSON.parse(line))
    .filter(({ type, key }) => type === 'hash' && /^bull:jobs:\d+$/.test(key))
    .map(({ value }) => JSON.parse(new Map<string, string>(value).get('data')!).n);
  const left = [...shop.acknowledged].filter((number) => !shop.ran.has(number));
  assert.deepEqual(
    left.filter((number) => !saved.includes(number)),
    [],
  );
  assert.ok(left.length >= 10, 'hardly a job was lost, so the file has proved nothing');
  assert.ok(!saved.includes(1), 'the file has a job that both sites had completed');
  assert.deepEqual([...operator.unused], []);
  console.log(
    `${shop.acknowledged.size} jobs were acknowledged. ${left.length} have not run, and the file has them.`,
  );
}

export async function drill(fixture: Fixture): Promise<void> {
  await installPackages();
  const file = fixture.write('admin.password', ADMIN_PASSWORD);
  const flags = ['--admin-password-file', file, '--tag-patterns', 'bull:*:'];
  // Six nodes share one machine, and elections are not what the drill is about.
  flags.push('--election-timeout', '2s');
  const boot = (groups: string) =>
    fixture.cluster({ tls: 'require', flags: [...flags, '--groups', groups] });
  const [east, west] = await Promise.all([boot('1'), boot('2')]);
  const operator = new Operator(fixture, { east, west }, ADMIN_PASSWORD);
  const finds = await startPrometheus(fixture, west, ADMIN_PASSWORD);
  const observe = (query: string) => eventually(async () => assert.ok(await finds(query), query));
  const stage = { folder: fixture.folder, east, west, operator, shop: new Shop(fixture), observe };
  await fixture.step('a standby follows', () => setUp(stage));
  await fixture.step('its importer dies, and an alert fires', () => loseImporter(stage));
  await fixture.step('the site dies, and the standby is promoted', () => loseSite(stage));
  await fixture.step('the site returns, and the clients go back', () => goBack(stage));
  await fixture.step('after a switch-over, every job has run or is saved', () => countJobs(stage));
}
