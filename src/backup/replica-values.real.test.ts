/** The tools on a real node whose values lie on disk, while their own values go to scratch files. */
import fs, {
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import * as exporting from '../cli/export.ts';
import * as inspect from '../cli/inspect/command.ts';
import * as recover from '../cli/recover.ts';
import * as statusCommand from '../cli/status.ts';
import { runCaptured } from '../cli/testing/captured.ts';
import { latin1Bytes } from '../core/commands/arguments.ts';
import { recordAt } from '../core/engine/stored-records.ts';
import { UNIT_BYTES } from '../core/engine/table/blocks.ts';
import { coldBytes } from '../core/engine/totals.ts';
import { until } from '../runtime/testing/cluster.ts';
import { itemsOf, opener } from './contents.ts';
import { takeFull, writeFull } from './full.ts';
import { historyOf, type KeyEvent } from './history.ts';
import { loadFull, Replica, replicaAt } from './replica.ts';
import { SCRATCH, ValueNeeded } from './replica-values.ts';
import { restoreMatching } from './restore/match.ts';
import { nextEntry } from './restore/settling.ts';
import { editsOf, imageOf } from './standby/edits.ts';
import { cutOverFrom } from './standby/switch-over.ts';
import { recover as recoverFrom } from './survivors.ts';
import { archiveIn, LoneNode, MemoryPlace, Transcript } from './testing/backup-stage.ts';
import { numbers, start, TIMEOUT_MS } from './testing/standby-stage.ts';
import { type Plan, planAt, planLatest } from './timeline.ts';
import { verifyArchive } from './verify.ts';

const KEYS = 120;
const kv = (...args: string[]) => runCaptured([recover, inspect], args);
const textOf = (name: string): string => `${name}.`.repeat(1000).slice(0, 2000);

beforeEach(() => {
  const usual = { ...SCRATCH };
  Object.assign(SCRATCH, { budgetBytes: 32 * 1024, fileBytes: 64 * 1024 });
  return () => void Object.assign(SCRATCH, usual);
});

async function write(node: LoneNode, round: string): Promise<void> {
  const commandsOf = (n: number) => [
    ['SET', `string${n}`, textOf(`s${round}${n}`)],
    ['HSET', `hash${n}`, round, textOf(`h${n}`).slice(0, 400)],
    ['RPUSH', 'list', textOf(`l${round}${n}`)],
    ['XADD', 'stream', '*', 'job', textOf(`x${round}${n}`)],
    ['APPEND', `appended${n % 10}`, textOf(round).slice(0, 300)],
  ];
  for (let first = 0; first < KEYS; first += 10)
    await node.client.callAll(numbers(10).flatMap((n) => commandsOf(first + n)));
}

async function coldNode(): Promise<LoneNode> {
  const node = await LoneNode.boot({}, { storeMemoryBytesMax: 1, trailingEntries: 0 });
  await write(node, 'a');
  await until(() => storeOf(node).slab.cold.stubs > 3 * KEYS);
  return node;
}

const storeOf = (node: LoneNode) => node.members[0]!.daemon.node.state.groups[0]!.store;

const contentOf = (node: LoneNode) =>
  node.client.callAll([
    ...numbers(KEYS).flatMap((n) => [
      ['GET', `string${n}`],
      ['HGETALL', `hash${n}`],
      ['GET', `appended${n}`],
    ]),
    ['LRANGE', 'list', 0, -1],
    ['XRANGE', 'stream', '-', '+'],
  ]);

async function restored(plan: Plan) {
  const target = await LoneNode.boot();
  await target.restore(plan);
  return await contentOf(target);
}

const replayed = ({ archive, groups }: Plan) => replicaAt(archive, groups[0]!, new Transcript());

test("a tool's values leave again while one entry brings them back to memory", async () => {
  const [node, place] = [await coldNode(), new MemoryPlace()];
  const follower = await node.follow(place);
  const keys = numbers(KEYS).map((n) => `string${n}`);
  await Promise.all(keys.map((key) => node.client.call(['APPEND', key, 'x'])));
  await follower.stop();
  const plan = planLatest(await archiveIn(place));
  const { step } = Replica.prototype;
  let growthBytes = 0;
  const watch = vi.spyOn(Replica.prototype, 'step').mockImplementation(function (
    this: Replica,
    event,
  ) {
    const { usedUnits } = this.state.slab;
    step.call(this, event);
    if (event.kind !== 'apply') return;
    growthBytes = Math.max(growthBytes, (this.state.slab.usedUnits - usedUnits) * UNIT_BYTES);
  });
  onTestFinished(() => watch.mockRestore());
  expect(await restored(plan)).toEqual(await contentOf(node));
  expect(growthBytes).toBeLessThan(2 * SCRATCH.budgetBytes);
});

test('an archive of cold data verifies and restores, with most values outside the memory', async () => {
  const [node, place] = [await coldNode(), new MemoryPlace()];
  const follower = await node.follow(place);
  await write(node, 'b');
  await follower.stop();
  const plan = planLatest(await archiveIn(place));
  expect(await verifyArchive(plan.archive, new Transcript())).toEqual([]);
  expect(coldBytes((await replayed(plan)).state)).toBeGreaterThan(4 * KEYS * 2000);
  expect(await restored(plan)).toEqual(await contentOf(node));
});

test('a walk over the keys reads a scratch file from its start to its end', async () => {
  const { archive } = await (await coldNode()).backUp();
  const { state } = await replayed(planLatest(archive));
  const reads = vi.fn(state.slab.cold.readNow!);
  state.slab.cold.readNow = reads;
  const isString = (_: number, bytes: Uint8Array, from: number, to: number) =>
    Buffer.from(bytes.subarray(from, to)).includes('string');
  expect([...itemsOf(state, state.logTime, isString)]).toHaveLength(KEYS);
  // The order does not tell places within 2 KiB apart.
  const places = reads.mock.calls.map(([file, at]) => `${file} ${1000 + (at >>> 11)}`);
  expect(places).toHaveLength(KEYS);
  expect(places).toEqual(places.toSorted());
});

test('a backup and its verification write no scratch file, and a dropped value cannot be read', async () => {
  const node = await coldNode();
  const scratch = vi.spyOn(fs, 'statfsSync');
  onTestFinished(() => scratch.mockRestore());
  const { archive } = await node.backUp();
  expect(await verifyArchive(archive, new Transcript())).toEqual([]);
  const replica = await loadFull(archive.fulls[0]!, 0, new Transcript(), { needsValues: false });
  expect(coldBytes(replica.state)).toBeGreaterThan(3 * KEYS * 2000);
  expect(() => replica.apply(nextEntry(replica.state, ['APPEND', 'string0', 'x']))).toThrow(
    ValueNeeded,
  );
  const scratchCalls = () =>
    scratch.mock.calls.filter(([path]) => !`${path}`.startsWith(node.directory));
  expect(scratchCalls()).toEqual([]);
  await loadFull(archive.fulls[0]!, 0, new Transcript());
  expect(scratchCalls()).not.toEqual([]);
});

test('a load keeps its values in memory if a write to a scratch file fails', async () => {
  const node = await coldNode();
  const [plan, content] = [await node.backUp(), await contentOf(node)];
  const warn = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const failing = vi.spyOn(fs, 'writeSync').mockReturnValue(0);
  onTestFinished(() => void vi.restoreAllMocks());
  const replica = await replayed(plan);
  failing.mockRestore();
  expect(`${warn.mock.calls[0]}`).toMatch(/values stay in memory, because a write in/);
  expect(coldBytes(replica.state)).toBe(0);
  const place = new MemoryPlace();
  const job = { place, name: 'again.apexkv', origin: 'create', groups: 1 } as const;
  await writeFull({ ...job, cluster: plan.archive.fulls[0]!.manifest.cluster }, async () => ({
    pieces: replica.snapshot(),
    time: 0,
  }));
  expect(await restored(planLatest(await archiveIn(place)))).toEqual(content);
});

test('`kv recover` copies the values of a snapshot with stubs, and never hides a lost one', async () => {
  const node = await coldNode();
  await node.compact();
  await write(node, 'b');
  const content = await contentOf(node);
  await node.stop();
  expect((await kv('inspect', node.path)).text).toMatch(/ \d+ value files?, /);
  const place = new MemoryPlace();
  const destination = async () => ({ place, name: 'recovered.apexkv' });
  await recoverFrom({ paths: [node.path], account: new Transcript().account, destination });
  expect(await restored(planLatest(await archiveIn(place)))).toEqual(content);

  const [copy, file] = [join(node.directory, 'copy'), join(node.directory, 'out.apexkv')];
  cpSync(node.path, copy, { recursive: true });
  const paths = readdirSync(copy).flatMap((it) => (it.endsWith('.values') ? join(copy, it) : []));
  const damages = [
    (path: string) => writeFileSync(path, Buffer.alloc(statSync(path).size, 7)),
    rmSync,
  ];
  for (const damage of damages) {
    for (const path of paths) damage(path);
    const { status, text } = await kv('recover', copy, '--to', file);
    expect([status !== 0, existsSync(file)]).toEqual([true, false]);
    expect(text).toMatch(
      /BACKUP_DAMAGED entry \d+ .* needs the value of the key .* --skip-entry 0:\d+/,
    );
    // Another directory has good copies.
    await recoverFrom({ paths: [copy, node.path], account: new Transcript().account, destination });
    expect(await restored(planLatest(await archiveIn(place)))).toEqual(content);
  }
});

/** Changes a byte of the string 7, the hash 7, and the element 7 of the list and of the stream. */
function damageSevenths(node: LoneNode): void {
  for (const name of readdirSync(node.path).filter((it) => it.endsWith('.values'))) {
    const bytes = readFileSync(join(node.path, name));
    for (const start of ['sa7', 'h7', 'la7', 'xa7']) {
      const at = bytes.indexOf(textOf(start).slice(0, 100));
      if (at >= 0) bytes[at + 50] = 0x21;
    }
    writeFileSync(join(node.path, name), bytes, { flag: 'r+' });
  }
}

const SEVENTHS = [
  'value of the key "string7"',
  'value of the key "hash7"',
  'element of the key "list"',
  'element of the key "stream"',
];
const ALL_COLD = 4 * KEYS + 10;

/** What the node has once its seventh values are removed. */
async function contentWithoutSevenths(node: LoneNode) {
  const target = await LoneNode.boot();
  await target.restore(await node.backUp());
  const seventh = `redis.call('XDEL', 'stream', redis.call('XRANGE', 'stream', '-', '+')[8][1])`;
  await target.client.callAll([
    ['DEL', 'string7', 'hash7'],
    ['LREM', 'list', 1, textOf('la7')],
    ['EVAL', seventh, 0],
  ]);
  return await contentOf(target);
}

test('`kv recover` names each value without a good copy as a gap, and leaves out only that', async () => {
  const node = await coldNode();
  const expected = await contentWithoutSevenths(node);
  await until(() => storeOf(node).slab.cold.stubs === ALL_COLD);
  await node.compact();
  await node.stop();
  damageSevenths(node);
  const file = join(node.directory, 'out.apexkv');
  const refused = await kv('recover', node.path, '--to', file);
  expect([refused.status, refused.text]).toEqual([
    1,
    expect.stringContaining('--allow-missing keys'),
  ]);
  for (const name of SEVENTHS) expect(refused.text).toContain(`${name} in database 0 is lost`);
  expect(
    (await kv('recover', node.path, '--to', file, '--force', '--allow-missing', 'keys')).status,
  ).toBe(0);
  const place = new MemoryPlace();
  const destination = async () => ({ place, name: 'recovered.apexkv' });
  await recoverFrom({ paths: [node.path], account: new Transcript().account, destination });
  expect(await restored(planLatest(await archiveIn(place)))).toEqual(expected);
});

test('a node that waits for a value stops when it is asked to, and `kv recover` skips that entry', async () => {
  const node = await coldNode();
  await until(() => storeOf(node).slab.cold.stubs === ALL_COLD);
  await node.compact();
  // No scrub may find the damage before the script does.
  const { values, groups } = node.members[0]!.daemon.node.state;
  const replica = values.replicas.get(groups[0]!.store)!;
  await until(() => !replica.isSweeping);
  replica.scrubAt = Number.POSITIVE_INFINITY;
  damageSevenths(node);
  const script = ['EVAL', "return redis.call('APPEND', 'string7', 'x')", 0];
  node.client.callAll([script]).catch(() => {});
  await until(() => storeOf(node).slab.cold.awaited?.isOverdue === true);
  const entry = `0:${storeOf(node).appliedIndex + 1}`;
  const health = await (await fetch(`http://${node.httpHostPort}/readyz`)).text();
  expect(health).toContain(`VALUE_DAMAGED: entry ${entry} waits`);
  await node.stop();
  const words = ['recover', node.path, '--to', join(node.directory, 'out.apexkv')];
  expect((await kv(...words)).text).toContain(`--skip-entry ${entry}`);
  expect((await kv(...words, '--skip-entry', entry, '--allow-missing', 'keys')).status).toBe(0);
});

test('a standby follows cold data', async () => {
  const { source, target, follow, differences } = await start(await coldNode(), 1);
  await follow();
  for (const round of ['b', 'c']) {
    await write(source, round);
    await source.run('LPOP list 50', 'XTRIM stream MAXLEN 100');
    expect(await differences()).toEqual([]);
  }
  expect(target.members[0]!.daemon.node.state.groups[0]!.store.tables[0]!.keys).toBe(2 * KEYS + 12);
});

test('a standby finds the changes of a large list without reading its other elements', async () => {
  const replica = await replayed(await (await coldNode()).backUp());
  const { state } = replica;
  const key = latin1Bytes('list');
  const list = () => opener(state)(recordAt(state, 0, key)!);
  const [readsBefore, before] = [state.slab.cold.reads, imageOf(list())!];
  replica.apply(nextEntry(state, ['LSET', 'list', '7', textOf('new')]));
  const readsOfEntry = state.slab.cold.reads - readsBefore;
  const edits = [...editsOf(key, list(), before, imageOf(list(), before)!)!];
  expect(edits).toEqual([['FOLLOW', 'SPLICE', key, 7, 1, latin1Bytes(textOf('new'))]]);
  expect(state.slab.cold.stubs).toBeGreaterThan(4 * KEYS);
  expect(readsOfEntry).toBeLessThanOrEqual(1);
  expect(state.slab.cold.reads - readsBefore).toBe(readsOfEntry);
});

test('scratch files stay within a few times the data, although old values are scattered in them', async () => {
  const replica = await replayed(await (await coldNode()).backUp());
  for (let n = 0; n < 2000; n++) {
    const key = n % 25 === 0 ? `old${n}` : `string${n % KEYS}`;
    replica.apply(nextEntry(replica.state, ['SET', key, textOf(`${n}`)]));
  }
  const files = [...replica.state.slab.cold.files.values()];
  const bytes = files.reduce((sum, file) => sum + file.bytes, 0);
  expect(bytes).toBeLessThan(3 * coldBytes(replica.state));
  expect(Buffer.concat([...replica.snapshot()]).includes(textOf('50'))).toBe(true);
});

test('without a folder for scratch files, a restore warns and keeps the values in memory', async () => {
  const [node, target] = [await coldNode(), await LoneNode.boot()];
  const plan = await node.backUp();
  const said = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  vi.stubEnv('TMPDIR', join(node.directory, 'missing'));
  onTestFinished(() => void [vi.unstubAllEnvs(), said.mockRestore()]);
  await target.restore(plan);
  expect(said).toHaveBeenCalledWith(expect.stringContaining('values stay in memory'));
  expect(await contentOf(target)).toEqual(await contentOf(node));
});

test('a backup of a sole node names its lost values, and a restore and an export leave out only those', async () => {
  const node = await coldNode();
  const expected = await contentWithoutSevenths(node);
  await node.run('SET later 1');
  await until(() => storeOf(node).slab.cold.stubs === ALL_COLD);
  damageSevenths(node);
  const [place, progress] = [new MemoryPlace(), new Transcript()];
  const taking = { source: await node.source(), account: progress.account, patienceMs: 60_000 };
  const lost = { wants: null, isLeftOut: false };
  await takeFull({ place, name: 'full.apexkv', origin: 'create' }, { ...taking, lost });
  expect(progress.account.verdict()).toContain('keys (4)');
  expect(await restored(planLatest(await archiveIn(place)))).toEqual(expected);
  const file = join(node.directory, 'out.rdb');
  const { status, text } = await runCaptured(
    [exporting],
    ['export', file, '--http', node.httpHostPort],
  );
  for (const name of SEVENTHS) expect(text).toContain(`${name} in database 0 is lost`);
  expect([status, readFileSync(file).includes('string8')]).toEqual([1, true]);
  const scan = [
    'export',
    `${file}.jsonl`,
    '--db=0',
    '--allow-missing=keys',
    '--nodes',
    node.hostPort,
  ];
  expect(await runCaptured([exporting], scan)).toEqual({
    status: 0,
    text: expect.stringContaining('string7 in database 0: a value is lost'),
  });
});

/** Loses the seventh values of a node with `coldNode`'s data. */
async function loseSevenths(node: LoneNode): Promise<void> {
  await until(() => storeOf(node).slab.cold.stubs === ALL_COLD);
  damageSevenths(node);
  for (const read of ['GET string7', 'HGETALL hash7', 'LINDEX list 7', 'XRANGE stream - +'])
    await expect(node.run(read)).rejects.toThrow('VALUE_DAMAGED');
  await until(() => storeOf(node).slab.cold.lost === SEVENTHS.length);
}

test('a restore by pattern replaces the keys with a lost value only if it may overwrite', async () => {
  const node = await coldNode();
  const plan = await node.backUp();
  const whole = await restored(plan);
  await loseSevenths(node);
  const job = { plan, target: node.asTarget(), account: new Transcript().account };
  const choices = { pattern: Buffer.from('*'), database: null, isDryRun: false, move: null };
  const restore = (overwrites: boolean) =>
    restoreMatching({ ...job, ...choices, overwrites, allowsJobLoss: true });
  expect(await restore(false)).toMatchObject({ conflict: SEVENTHS.length, overwritten: 0 });
  expect(await restore(true)).toMatchObject({ conflict: 0, overwritten: SEVENTHS.length });
  expect(await contentOf(node)).toEqual(whole);
  await until(() => storeOf(node).slab.cold.lost === 0);
});

test('`kv status` names lost values', async () => {
  const node = await coldNode();
  await loseSevenths(node);
  const shown = async () =>
    (await runCaptured([statusCommand], ['status', '--http', node.httpHostPort])).text;
  await expect.poll(shown, { timeout: TIMEOUT_MS }).toContain('VALUE_LOST: 4 values are lost');
});

test.each(['before', 'after'])(
  'a standby that begins %s a loss goes on, and its switch-over needs the flag for gaps',
  async (when) => {
    const { source, target, sides, progress, follow, caughtUp, miss, ended } = await start(
      await coldNode(),
      1,
    );
    if (when === 'before') await follow();
    await loseSevenths(source);
    if (when === 'after') await follow();
    await source.run('LPUSH list first', 'LSET list 9 changed', 'XADD stream * job last');
    await miss(() => source.run('SET later 1'));
    await follow();
    await source.run('LSET list 10 again');
    await caughtUp();
    for (const name of SEVENTHS) expect(progress.lines.join()).toContain(name);
    // A standby keeps its good copies, unless it has had to write their keys again.
    const around = ['LRANGE list 8 9', 'XLEN stream', 'EXISTS string7 hash7 later'];
    expect(await target.client.callAll(around.map((it) => it.split(' ')))).toEqual([
      ['changed', 'again'],
      ...(when === 'before' ? [KEYS + 1, 3] : [KEYS, 1]),
    ]);
    await expect(cutOverFrom(sides, new Transcript().account, TIMEOUT_MS)).rejects.toThrow(
      /keys \(4\)/,
    );
    const accepting = new Transcript();
    accepting.account.allow(['keys']);
    await cutOverFrom(sides, accepting.account, TIMEOUT_MS);
    await ended().catch((error) => expect(`${error}`).toContain('keys (4)'));
    expect(await target.run('SET open 1')).toBe('OK');
  },
);

test('an archive restores a value from before its loss, and shows the loss in its history', async () => {
  const [node, place] = [await coldNode(), new MemoryPlace()];
  const [whole, expected] = [await contentOf(node), await contentWithoutSevenths(node)];
  const follower = await node.follow(place);
  await node.run('SET before 1');
  const time = storeOf(node).logTime;
  await loseSevenths(node);
  await follower.stop();
  await node.backUp(place);
  const archive = await archiveIn(place);
  expect(await restored(planLatest(archive))).toEqual(expected);
  expect(await restored(planAt(archive, time, null))).toEqual(whole);
  const types: unknown[] = [];
  const report = ({ state }: KeyEvent) => types.push(state?.type);
  const question = { key: Buffer.from('string7'), database: 0, since: 0, until: Infinity, report };
  await historyOf((await node.backUp()).archive, { ...question, progress: new Transcript() });
  expect(types).toEqual(['lost']);
});

async function indexedNode(): Promise<LoneNode> {
  const node = await LoneNode.boot({}, { storeMemoryBytesMax: 1, trailingEntries: 0 });
  const words = numbers(80)
    .map((n) => `word${n}x`)
    .join(' ');
  await node.run('FT.CREATE idx SCHEMA t TEXT');
  await node.client.callAll(numbers(KEYS).map((n) => ['HSET', `document${n}`, 't', words]));
  await until(() => storeOf(node).slab.cold.stubs >= 2 * KEYS);
  return node;
}

test('a sole node builds its indexes again if a part of them is damaged', async () => {
  const node = await indexedNode();
  const { state } = node.members[0]!.daemon.node;
  for (const name of readdirSync(node.path).filter((it) => it.endsWith('.values'))) {
    const bytes = readFileSync(join(node.path, name));
    // The key comes before its hash's value, and the index has it again with the document's words.
    for (const { index: at } of bytes.toString('latin1').matchAll(/document77/g))
      if (!bytes.subarray(at, at + 60).includes('word0x word1x')) bytes[at] = 0x21;
    writeFileSync(join(node.path, name), bytes, { flag: 'r+' });
  }
  const search = () => node.run('FT.SEARCH idx word7x NOCONTENT LIMIT 0 200').catch(String);
  await search();
  await until(() => state.values.damageFindings > 0 && storeOf(node).slab.cold.damaged.size === 0);
  expect(await node.run('DEL document77')).toBe(1);
  const count = async () => ((await search()) as Map<string, unknown>).get('total_results');
  await vi.waitFor(async () => expect(await count()).toBe(KEYS - 1), TIMEOUT_MS);
});

test('`kv recover` and a restore do without the documents and the index in a damaged file', async () => {
  const node = await indexedNode();
  await node.run('HSET document t word7x');
  await node.compact();
  await node.stop();
  for (const name of readdirSync(node.path).filter((it) => it.endsWith('.values')))
    writeFileSync(join(node.path, name), Buffer.alloc(statSync(join(node.path, name)).size));
  const [place, target] = [new MemoryPlace(), await LoneNode.boot()];
  const destination = async () => ({ place, name: 'recovered.apexkv' });
  await recoverFrom({ paths: [node.path], account: new Transcript().account, destination });
  await target.restore(planLatest(await archiveIn(place)));
  const found = (await target.run('FT.SEARCH idx word7x NOCONTENT')) as Map<string, unknown>;
  expect([await target.run('DBSIZE'), found.get('total_results')]).toEqual([1, 1]);
});
