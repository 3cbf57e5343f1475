/** Walks the table of settings through every entrance of real nodes. A new row needs no line here. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { LoneNode } from '../../backup/testing/backup-stage.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { plainText } from '../../core/setting-kinds.ts';
import {
  type Assignment,
  assignmentsIn,
  parseSetting,
  SETTING_TABLE,
  type Setting,
  type SettingValues,
  settingText,
  valuesFrom,
} from '../../core/setting-table.ts';
import * as config from '../config.ts';
import * as status from '../status.ts';
import { runCaptured } from '../testing/captured.ts';
import { serveFlagsOf } from '../testing/serve-flags.ts';
import { firstUsersOf } from './admin.ts';
import { nodeConfigOf } from './node-config.ts';
import { formationProblem } from './settings.ts';

const SPELLINGS = ['2h', '3M', '5000', '2', '200', '600ms', 'AKE', 'größe: b', 'bull:*:'];

/** A value other than the default. The feature level has a test of its own. */
function sampleOf(setting: Setting): Assignment {
  const { kind, usual } = setting;
  // It must be less than the sample of the quota.
  if (setting.key === 'etcdReserve') return [setting, 5000];
  if (setting.key === 'requestMemoryBytes') return [setting, 100_000_000];
  const spellings =
    kind.choices ?? (Array.isArray(usual) ? SPELLINGS.slice(0, -1).toReversed() : SPELLINGS);
  const values = spellings.map((text) => parseSetting(setting, text));
  return [setting, values.find((value) => value !== null && value !== usual)!];
}

const SAMPLES = SETTING_TABLE.filter(({ key }) => key !== 'featureLevel').map(sampleOf);
const CHANGEABLE = SAMPLES.filter(([{ isFixed }]) => !isFixed);

function boot(...words: string[]): Promise<LoneNode> {
  const { settings, replicas, healAfterMs, isHealingPaused } = nodeConfigOf(
    serveFlagsOf(...words),
    '1',
  );
  return LoneNode.boot(settings, { replicas, healAfterMs, isHealingPaused });
}

const kv = async (node: LoneNode, ...words: string[]): Promise<string> =>
  (await runCaptured([config, status], [...words, '--http', node.httpHostPort])).text;

async function http(node: LoneNode, path = 'config', init: RequestInit = {}) {
  const url = node.url(`/api/v1/${path}`);
  return (await (
    await fetch(url, { ...init, headers: { 'x-apex-kv': '1' } })
  ).json()) as SettingValues;
}

const post = (node: LoneNode, values: object) =>
  http(node, 'config', { method: 'POST', body: JSON.stringify(values) });

/** Each call returns the reply's text, or that of its last item. */
function connect(node: LoneNode) {
  const connection = node.connect();
  return async (...words: string[]): Promise<string> => {
    const reply = await connection.call(...words.map((word) => Buffer.from(word)));
    return Buffer.from(textOf(reply.items.at(-1) ?? reply) ?? '', 'latin1').toString();
  };
}

async function expectEverywhere(
  node: LoneNode,
  assignments: readonly Assignment[],
  redis = connect(node),
) {
  const table = (await kv(node, 'config', 'get', '-o', 'table'))
    .split('\n')
    .map((line) => line.replace(/ +/g, ' ').trim());
  expect(await http(node)).toMatchObject(valuesFrom(assignments));
  for (const [setting, value] of assignments) {
    expect(await redis('CONFIG', 'GET', setting.name)).toBe(plainText(value));
    expect(await redis('CONFIG', 'GET', setting.name.replace(/.$/, '[$&]'))).toBe(plainText(value));
    expect(table).toContain(`${setting.name} ${settingText(setting, value)}`.trim());
  }
}

test('each entrance sets each setting, all read it back, and it survives a restart and a restore', async () => {
  const node = await boot('--groups', '2');
  const redis = connect(node);
  const initial = await http(node);
  const entrances: ((...assignment: Assignment) => Promise<unknown>)[] = [
    (it, value) => kv(node, 'config', 'set', it.name, settingText(it, value)),
    (it, value) => kv(node, 'config', 'set', it.key, plainText(value)),
    (it, value) => post(node, { [it.key]: value }),
    (it, value) => post(node, { [it.name]: Array.isArray(value) ? value : settingText(it, value) }),
    (it, value) => redis('CONFIG', 'SET', it.name, settingText(it, value)),
    (it, value) => redis('CONFIG', 'SET', it.name, plainText(value)),
    (it, value) =>
      http(node, `settings/${it.name}`, { method: 'PUT', body: settingText(it, value) }),
  ];
  const defaults = CHANGEABLE.map(([it]): Assignment => [it, initial[it.key]!]);
  for (const [round, set] of entrances.entries()) {
    const wanted = round % 2 === 0 ? CHANGEABLE : defaults;
    for (const assignment of wanted) await set(...assignment);
    await expectEverywhere(node, wanted, redis);
  }
  expect(await kv(node, 'status', '-o', 'table')).toMatch(/^cluster 2h\n/);
  const plan = await node.backUp();
  await node.start({ groupCount: 3 });
  await node.run('SETTINGS GET quota');
  await expectEverywhere(node, CHANGEABLE);
  const target = await boot('--groups', '2', '--maxclients', '77');
  await target.restore(plan, {
    changeSettings: async (values) => void (await post(target, values)),
  });
  const carried = valuesFrom(CHANGEABLE.filter(([{ restore }]) => restore !== null));
  await expectEverywhere(target, assignmentsIn({ ...initial, ...carried, maxclients: 77 }));
});

test('a flag or a variable gives each setting to a new cluster', async () => {
  const node = await boot(
    ...SAMPLES.flatMap(([it, value]) => [`--${it.name}`, settingText(it, value)]),
  );
  await expectEverywhere(node, SAMPLES);
  expect(await post(node, { notifyKeyspaceEvents: '' })).toMatchObject({
    notifyKeyspaceEvents: '',
  });
  expect(await node.run('NOTIFICATIONS GET')).toBe('');
  onTestFinished(() => void vi.unstubAllEnvs());
  for (const [it, value] of SAMPLES)
    vi.stubEnv(`APEX_${it.name.replaceAll('-', '_').toUpperCase()}`, settingText(it, value));
  expect(serveFlagsOf().settings).toEqual(valuesFrom(SAMPLES));
});

test('no cluster forms with settings that contradict each other', () => {
  expect(formationProblem({ maxmemory: 2 ** 31 })).toBeNull();
  expect(formationProblem({ maxmemory: 2 ** 31, quota: 2 ** 30 })?.detail).toMatch(/Raise --quota/);
  expect(formationProblem({ maxmemory: 2 ** 31, quota: 2 ** 30, groups: 2 })).toBeNull();
});

test('512MB keeps its meaning at each entrance', async () => {
  const node = await boot('--feature-level', '8');
  const redis = connect(node);
  expect(await redis('CONFIG', 'SET', 'timeout', '0', 'maxmemory', '512MB')).toBe('OK');
  expect((await http(node)).maxmemory).toBe(512 * 2 ** 20);
  expect(await kv(node, 'config', 'set', 'maxmemory', '512MB')).toContain('512000000');
  expect(await redis('CONFIG', 'SET', 'feature-level', '9')).toMatch(/use kv config set/);
});

test('a file or a variable gives default a password, which must not be empty', async () => {
  const node = await LoneNode.boot(
    {},
    { firstUsers: `${await firstUsersOf({}, { APEX_REQUIREPASS: 'größe' })}` },
  );
  const logIn = (to: LoneNode, password: string) =>
    expect.poll(() => connect(to)('AUTH', password), { timeout: 60_000 }).toBe('OK');
  await logIn(node, 'größe');
  expect(await connect(node)('GET', 'k')).toMatch(/^NOAUTH/);
  const requirepassFile = join(node.directory, 'password');
  writeFileSync(requirepassFile, 'filed\n');
  const firstUsers = `${await firstUsersOf({ requirepassFile }, { APEX_REQUIREPASS: 'other' })}`;
  await logIn(await LoneNode.boot({}, { firstUsers }), 'filed');
  expect(await firstUsersOf({ requirepassFile: '' }, {})).toMatchObject({ code: 'BAD_FLAG' });
  expect(await firstUsersOf({ adminPasswordFile: '' }, {})).toMatchObject({ code: 'BAD_FLAG' });
  expect(await firstUsersOf({}, { APEX_REQUIREPASS: '' })).toMatchObject({ code: 'BAD_FLAG' });
});

test('a node that restarts with a password closes a cluster that has users', async () => {
  const node = await LoneNode.boot();
  await node.run('ACL SETUSER default -flushall');
  await node.start({}, { firstUsers: `${await firstUsersOf({}, { APEX_REQUIREPASS: 'late' })}` });
  await expect.poll(() => connect(node)('GET', 'k'), { timeout: 60_000 }).toMatch(/^NOAUTH/);
  const redis = connect(node);
  expect(await redis('AUTH', 'late')).toBe('OK');
  expect(await redis('FLUSHALL')).toMatch(/^NOPERM/);
  expect(await redis('CONFIG', 'SET', 'requirepass', '')).toMatch(/was given a password/);
});
