import { expect, test, vi } from 'vitest';
import { LoneNode } from '../../backup/testing/backup-stage.ts';
import { addressText } from '../../client/address.ts';
import { USUAL_NAMED } from '../../core/named-settings.ts';
import { until } from '../../runtime/testing/cluster.ts';
import { ClusterConnection } from '../../transfer/connection.ts';
import * as groups from '../group.ts';
import { newProgram, runProgram } from '../program.ts';

const PATTERNS = 'q:*:';
const GET_ARGUMENT = "return(redis.call('GET',ARGV[1]))";

/** Each has commands with `;` between them. The keys a, b and d are of three groups among four. */
// biome-ignore format: a table
const REQUESTS: Readonly<Record<string, string | null>> = {
  'MGET a b d': null, 'DEL a b d': null, 'DBSIZE': null, 'SCAN 0': null, 'BLPOP a b d 0.001': null,
  'MSET q:x:1 1 q:x:2 2': null, 'MSET {a}1 1 {a}2 2': null, 'SCRIPT LOAD return(1)': null,
  'MULTI;SET q:x:1 1;SET {q:x:}2 1;EXEC': null, [`EVAL ${GET_ARGUMENT} 1 q:x:1 q:x:2`]: null,
  'MSET a 1 b 2 d 3': 'mset', 'SINTER a b d': 'sinter', 'MULTI;GET a;GET b;GET d;EXEC': 'exec',
  'MULTI;FLUSHDB;GET a;EXEC': 'exec', [`EVAL ${GET_ARGUMENT} 3 a b d a`]: 'eval',
  "EVAL return({redis.call('GET','b'),redis.call('GET','d')}) 1 a": 'script',
  "EVAL return({redis.call('GET','a'),redis.call('GET','b'),redis.call('GET','d')}) 0": 'script',
  "EVAL return(redis.call('DBSIZE')) 1 a": 'dbsize in a script',
  'SORT l BY nosort GET # STORE {l}2': null, 'SORT l BY w*': 'sort', 'SORT_RO l GET o*': 'sort_ro',
  'MULTI;SORT l GET o*->f;LLEN l;EXEC': 'sort', 'SWAPDB 4 5': 'swapdb',
  "EVAL return(redis.call('SORT','l','BY','w*')) 1 l": 'sort in a script',
  'EVAL #!lua\tflags=no-cluster\nreturn(1) 1 a': 'no-cluster in a script',
};

const NO_CLUSTER = 'EVAL #!lua\tflags=no-cluster\nreturn(1) 1';

/** The same with `c:` as the spread prefix. */
// biome-ignore format: a table
const WITH_HOME: Readonly<Record<string, string | null>> = {
  'MSET a 1 b 2 d 3': null, 'MULTI;KEYS a*;SCAN 0 MATCH b*;GET d;EXEC': null, 'MGET a c:1 c:2': null,
  "EVAL return({redis.call('GET','a'),redis.call('GET','b'),redis.call('KEYS','d*')}) 0": null,
  "EVAL return({redis.call('SCAN',0,'MATCH','d*'),redis.call('SORT','l','BY','w*')}) 1 a": null,
  'SORT l BY w* GET o*->f': null, [`${NO_CLUSTER} a`]: null, 'MSET c:{a}1 1 c:{a}2 2': null,
  'MSET {a} 1 c:{a} 2': 'mset', 'MULTI;KEYS c*;EXEC': 'exec', 'SORT c:l BY w*': 'sort',
  [`EVAL ${GET_ARGUMENT} 0 c:1`]: 'script', [`${NO_CLUSTER} c:1`]: 'script', 'SWAPDB 4 5': 'swapdb',
  "EVAL return(redis.call('KEYS','*')) 0": 'keys in a script',
  "EVAL return(redis.call('KEYS','a*')) 1 c:1": 'script',
};

async function isRefused(node: LoneNode, request: string): Promise<boolean> {
  const connection = new ClusterConnection([node.address()], 60_000, { tls: null, login: null });
  const wordsOf = (line: string) => line.split(' ').map((word) => word.replace('\t', ' '));
  const replies = await connection.send(request.split(';').map(wordsOf));
  connection.close();
  const refusal = /CROSSSLOT|non local key|several groups|no-cluster/;
  return replies.some(({ bytes }) => refusal.test(`${Buffer.from(bytes)}`));
}

test.each([
  ['', REQUESTS],
  ['c:', WITH_HOME],
])('one group reports just what several refuse that spread "%s"', async (prefixes, requests) => {
  const named = { ...USUAL_NAMED, tagPatterns: PATTERNS, spreadPrefixes: prefixes };
  const [one, several] = [await LoneNode.boot(), await LoneNode.boot({ groupCount: 5, named })];
  for (const [request, command] of Object.entries(requests)) {
    await one.run(`CROSSSLOT START 600000 ${PATTERNS}${prefixes && ` SPREAD ${prefixes}`}`);
    const refusals = [await isRefused(one, request), await isRefused(several, request)];
    const [, , kinds] = (await one.run('CROSSSLOT REPORT')) as [number, number, string[][]];
    expect([request, ...refusals, ...kinds.map((it) => it[2])]).toEqual(
      command === null ? [request, false, false] : [request, false, true, command],
    );
  }
  await expect(several.run('CROSSSLOT START 1')).rejects.toThrow('a cluster of one group');
  await one.run('CROSSSLOT START 0', 'MSET a 1 b 2');
  expect(await one.run('CROSSSLOT REPORT')).toEqual([0, 0, []]);
});

/** Runs the command around `load`, and ends it with Ctrl-C. */
async function checked(node: LoneNode, load: () => Promise<unknown>, flags: string[] = []) {
  const { crossings } = node.members[0]!.daemon.node.state;
  const spies = [process.stdout, process.stderr].map((it) =>
    vi.spyOn(it, 'write').mockReturnValue(true),
  );
  const others = process.listeners('SIGINT');
  const args = [
    'group',
    'check',
    '--for=1h',
    `--nodes=${node.hostPort}`,
    `--http=${addressText(node.address(1, 'httpPort'))}`,
    ...flags,
  ];
  const checking = runProgram(newProgram([groups]), args);
  await until(() => process.listenerCount('SIGINT') > others.length);
  await load();
  process.listeners('SIGINT').at(-1)!('SIGINT');
  await checking;
  const [listed, said] = spies.map((spy) => spy.mock.calls.map(([chunk]) => chunk).join(''));
  for (const spy of spies) spy.mockRestore();
  const { exitCode } = process;
  process.exitCode = undefined;
  return { exitCode, listed, said, isOn: crossings.isOn };
}

test('kv group check sums requests that differ only in numbers, also those of a pipeline', async () => {
  const node = await LoneNode.boot();
  const result = await checked(node, async () => {
    const connection = new ClusterConnection([node.address()], 60_000, { tls: null, login: null });
    await connection.send([1, 2, 3].map((at) => ['MSET', `user:${at}`, '', `cart:${at}`, '']));
    connection.close();
    await node.client.getMany(['a', 'b']);
  });
  expect(result).toEqual({
    exitCode: 1,
    listed: '3\tmset\tuser:1\tcart:1\n1\ttransaction\ta\tb\n',
    said: 'watching 1 node for 1h\nseveral groups would refuse 4 of 4 requests\n',
    isOn: false,
  });
});

test('kv group check proposes the large prefixes whose keys no request combines', async () => {
  const node = await LoneNode.boot();
  const fill = (prefix: string, count: number) =>
    node.run(['MSET', ...Array.from({ length: count }, (_, at) => [prefix + at, 'v']).flat()]);
  for (const prefix of ['cache:', 'app:page:', 'app:job:', 'rq:', 'w:', 'cart:'])
    await fill(prefix, 60);
  await fill('few:', 10);
  const { said } = await checked(node, async () => {
    for (const request of [
      'MGET cache:1 cache:2 rq:1',
      'MULTI;GET cache:1;EXPIRE cache:1 100;EXEC',
      'MSET cart:{7}:a 1 cart:{7}:b 2',
      'RENAME app:job:1 app:job:x',
      `EVAL ${GET_ARGUMENT} 0 rq:1`,
      'SORT l BY w:*',
    ])
      await isRefused(node, request);
  });
  expect(said).toMatch(
    /^proposal: --spread-prefixes '?app:page:,cache:,cart:'?\. .* \d+ % of the data/m,
  );
});

test('kv group check keeps the keys of a search index together', async () => {
  const node = await LoneNode.boot();
  for (const prefix of ['cache:', 'doc:'])
    await node.run(['MSET', ...Array.from({ length: 60 }, (_, at) => [prefix + at, 'v']).flat()]);
  await node.run('FT.CREATE docs PREFIX 1 doc: SCHEMA title TEXT'.split(' '));
  const idle = async (): Promise<void> => {};
  const spreading = (prefixes: string) => checked(node, idle, ['--spread-prefixes', prefixes]);
  const { said } = await spreading('cache:');
  expect(said).toMatch(/^proposal: --spread-prefixes '?cache:'?\. /m);
  expect(said).toContain('would refuse 0 of');
  expect((await spreading('doc:')).said).toContain('would refuse 1 of');
});
