/** Settings over HTTP: any node serves them, the leader changes them, web pages cannot. */
import { describe, expect, test } from 'vitest';
import { type Member, until } from '../../runtime/testing/cluster.ts';
import { askHttp } from '../../runtime/testing/http.ts';
import { stageOfAll, stageOfTest } from '../../runtime/testing/stage.ts';

const stage = stageOfAll(3);

interface Answered {
  readonly status: number;
  readonly body: { readonly quota?: number; readonly durability?: string };
}

async function ask(
  member: Member,
  method: 'GET' | 'POST',
  { headers = {}, body = '' }: { headers?: Record<string, string>; body?: string } = {},
): Promise<Answered> {
  const { status = 0, text } = await askHttp(member, `${method} /api/v1/config`, headers, body);
  return { status, body: JSON.parse(text) };
}

const OURS = { 'x-apex-kv': 'config' };
const roleOf = ({ daemon }: Member): string => daemon.node.state.groups[0]!.raft.role;
const leaderOf = (members: readonly Member[]): Member =>
  members.find((member) => roleOf(member) === 'leader')!;
const leader = (): Member => leaderOf(stage.members);
const follower = (): Member => stage.members.find((member) => roleOf(member) === 'follower')!;

test('a change at the leader applies everywhere and returns the new settings', async () => {
  const body = JSON.stringify({ quota: 5_000_000, durability: 'strict' });
  const changed = await ask(leader(), 'POST', { headers: OURS, body });
  expect(changed).toMatchObject({ status: 200, body: { quota: 5_000_000, durability: 'strict' } });
  await until(async () => (await ask(follower(), 'GET')).body.quota === 5_000_000);
  expect((await ask(follower(), 'GET')).body.durability).toBe('strict');
});

test('so does a change of named settings', async () => {
  const named = { maxmemoryPrefixes: ['cache:'], clusterMode: 'on' };
  const changed = await ask(leader(), 'POST', { headers: OURS, body: JSON.stringify(named) });
  expect(changed).toMatchObject({ status: 200, body: { ...named, clientList: 'cluster' } });
});

test('a follower names the leader', async () => {
  const body = JSON.stringify({ quota: 6_000_000 });
  const answer = await ask(follower(), 'POST', { headers: OURS, body });
  expect(answer).toMatchObject({ status: 503, body: { code: 'UNAVAILABLE', leader: leader().id } });
});

test.each([
  ['{"quota":0}'],
  ['{"quota":1099511627777}'],
  ['{"quota":"much"}'],
  ['{"durability":"none"}'],
  ['{"clusterId":1}'],
  ['{"clusterMode":true}'],
  ['{"maxmemoryPrefixes":"a"}'],
  ['{}'],
  ['quota=1'],
])('%.30s is rejected', async (body) => {
  const answer = await ask(leader(), 'POST', { headers: OURS, body });
  expect(answer).toMatchObject({ status: 400, body: { code: 'BAD_SETTING' } });
});

test.each([
  ['without our header', {}],
  ['from a page', { ...OURS, origin: 'http://127.0.0.1' }],
  ['for a foreign host name', { ...OURS, host: 'evil.example:9001' }],
])('a change %s is forbidden', async (_, headers) => {
  const answer = await ask(leader(), 'POST', { headers, body: '{"quota":1}' });
  expect(answer).toMatchObject({ status: 403, body: { code: 'HTTP_FORBIDDEN' } });
});

describe('an isolated leader', () => {
  const alone = stageOfTest();

  test('does not confirm a change, even if the settings already match', async () => {
    // Long enough for the isolated leader to reply before it steps down.
    const knobs = { electionTimeoutMs: 5_000, requestTimeoutMs: 100 };
    await alone.boot(3, { knobs });
    await alone.settle();
    const { members } = alone;
    const left = leaderOf(members);
    const { durability } = (await ask(left, 'GET')).body;
    for (const { daemon } of members) if (daemon !== left.daemon) daemon.net.shutDown(false);
    const body = JSON.stringify({ durability });
    const answer = await ask(left, 'POST', { headers: OURS, body });
    expect(answer).toMatchObject({ status: 504, body: { code: 'UNCERTAIN' } });
  });
});
