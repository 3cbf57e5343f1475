/** JSON documents pass through every tool that carries keys. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { restoreMatching } from '../backup/restore/match.ts';
import { MirroredKeys } from '../backup/standby/keys.ts';
import { LoneNode, Transcript } from '../backup/testing/backup-stage.ts';
import { dump, FAR } from '../cli/testing/every-type.ts';
import { kv } from '../cli/testing/file-commands.ts';
import { Replica } from '../core/apply/testing/fixture.ts';
import { reply } from '../core/apply/testing/fixture-words.ts';
import { latin1, latin1Bytes } from '../core/commands/arguments.ts';
import { JSON_COPIES } from '../core/features/json/copies.ts';
import { encodeCommands } from '../core/protocol/resp/client.ts';
import { keyRing } from '../core/router/ring.ts';

const SMALL = '{"b":2.0,"1":9007199254740993,"é":[null]}';
const KEYS = [
  ...[`JSON.SET small $ ${SMALL}`, `PEXPIREAT small ${FAR}`, 'JSON.SET number $ 7'],
  `JSON.SET large $ {"s":"${'x'.repeat(700_000)}"}`,
];

async function filled(settings: Parameters<typeof LoneNode.boot>[0] = {}) {
  const node = await LoneNode.boot(settings);
  await node.run(...KEYS);
  return { node, before: await dump(node.client) };
}

test('they leave three groups in files, and come back from those and from a live server', async () => {
  const { node, before } = await filled({ groupCount: 3 });
  expect(await node.run('JSON.MGET number none small number .b')).toEqual([
    null,
    null,
    '2.0',
    null,
  ]);
  expect((await kv(node, 'export a.rdb')).said).toContain('the file has JSON documents');
  expect(await kv(node, 'export a.jsonl')).toMatchObject({ exit: 0 });
  const other = await LoneNode.boot();
  await other.run(...KEYS);
  for (const source of ['a.rdb', 'a.jsonl', `redis://${other.hostPort}`]) {
    await node.run('FLUSHALL');
    expect(await kv(node, `import ${source}`), source).toMatchObject({ exit: 0, listed: '' });
    expect(await dump(node.client)).toEqual(before);
  }
});

test('the commands of an append-only file are replayed, also JSON.MSET across groups', async () => {
  const node = await LoneNode.boot({ groupCount: 3 });
  const triples = [...'abcdef'].map((key) => `${key} $ {"n":1}`).join(' ');
  const lines = [`JSON.MSET ${triples}`, 'JSON.NUMINCRBY a $.n 1', 'JSON.DEL f $'];
  writeFileSync(join(node.directory, 'a.aof'), encodeCommands(lines.map((it) => it.split(' '))));
  expect(await kv(node, 'import a.aof --allow-missing keys')).toMatchObject({ exit: 0 });
  expect(await node.run('JSON.MGET a b e f .n')).toEqual(['2', '1', '1', null]);
});

test('a faulty document and a cluster below level 8 are refused before anything is written', async () => {
  const { node } = await filled();
  const old = await LoneNode.boot({ featureLevel: 7 });
  const importing = async (target: LoneNode, value: string) => {
    const line = `{"key":"k","type":"json","value":${value}}`;
    writeFileSync(join(target.directory, 'a.jsonl'), line);
    return (await kv(target, 'import a.jsonl')).said;
  };
  expect(await importing(node, '"[1,"')).toContain('invalid JSON at offset 3');
  expect(await importing(node, '{}')).toContain('must be quoted');
  expect(await importing(old, '"{}"')).toContain('--raise-level');
  expect((await kv(old, `import redis://${node.hostPort}`)).said).toContain('--raise-level');
  await expect(old.restore(await node.backUp())).rejects.toThrow('below feature level 8');
  expect(await old.run('DBSIZE')).toBe(0);
});

test('a backup restores them, as a whole and by a pattern', async () => {
  const { node, before } = await filled();
  const plan = await node.backUp();
  await node.run('DEL large', 'JSON.SET small $.b 3');
  const job = { plan, account: new Transcript().account, target: node.asTarget() };
  const choices = { database: null, overwrites: true, isDryRun: false, move: null };
  const report = await restoreMatching({ ...job, ...choices, pattern: Buffer.from('*') });
  expect(report).toMatchObject({ restored: 1, overwritten: 1, equal: 1 });
  expect(await dump(node.client)).toEqual(before);
  const empty = await LoneNode.boot();
  await empty.restore(plan);
  expect(await dump(empty.client)).toEqual(before);
});

test('a standby follows a document as it grows and shrinks', () => {
  const [source, target] = [Replica.formed(), Replica.formed()];
  const keys = new MirroredKeys(source.state, 0, keyRing(1), { onStray() {}, onLeftOut() {} });
  const large = `JSON.SET k $.s "${'x'.repeat(9000)}"`;
  for (const change of ['JSON.SET k $ {}', large, 'JSON.SET k $.n 1', 'JSON.DEL k $.s']) {
    reply(source, change);
    const commands = Array.from(keys.update(new Set('k')), ([, , words]) =>
      words.map((word) => (word instanceof Uint8Array ? latin1(word) : `${word}`)),
    );
    expect(reply(target, ...commands)).not.toMatch(/^-/m);
    expect(reply(target, 'JSON.GET k')).toBe(reply(source, 'JSON.GET k'));
  }
});

test('a comparison ignores the order of members, but not that of elements or the kind of a number', () => {
  const texts = [
    '{"a":[1,2],"b":1}',
    '{"b":1, "a":[1,2]}',
    '{"a":[2,1],"b":1}',
    '{"a":[1,2],"b":1.0}',
  ];
  const [first, ...others] = texts.map((text) => JSON_COPIES.comparable!(latin1Bytes(text)));
  expect(others.map((text) => text === first)).toEqual([true, false, false]);
});
