/** Backups between one group and many, and the other tools that read or write all keys. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { dump, EVERY_TYPE } from '../../../src/cli/testing/every-type.ts';
import { until } from '../harness/cluster.ts';
import type { Started } from '../harness/programs.ts';
import type { Site } from '../harness/site.ts';
import { PATIENCE_MS } from './placement.ts';
import { GROUPS } from './zones.ts';

const PLAIN_KEYS = 200;
const SCRIPT = 'return redis.call("GET", KEYS[1])';

export class Backups {
  readonly #site: Site;
  /** It has one node and one group. */
  readonly #lone: Site;
  #follower: Started | null = null;

  constructor(site: Site, lone: Site) {
    this.#site = site;
    this.#lone = lone;
  }

  /** The tools are given only node 1, which holds half of the groups. */
  get #firstAddress(): string {
    return this.#site.cluster.nodes([1]);
  }

  #path(name: string): string {
    return join(this.#site.cluster.folder, name);
  }

  /** It knows only node 2, which later leaves the cluster. */
  async follow(): Promise<void> {
    const words = ['backup', 'follow', this.#path('archive/'), '--interval', '1s'];
    this.#follower = this.#site.start([...words, '--nodes', this.#site.cluster.nodes([2])]);
    await until('the archive has a snapshot', PATIENCE_MS, async () => {
      assert(this.#follower!.isRunning, this.#follower!.output);
      return (await this.#site.attempt(['backup', 'verify', this.#path('archive/')])).status === 0;
    });
  }

  /** Nothing writes any more. */
  async checkArchive(): Promise<string> {
    const archive = this.#path('archive/');
    assert.equal(await this.#follower!.end('SIGTERM'), 0, this.#follower!.output);
    await this.#site.kv(['backup', 'verify', archive]);
    await this.#site.kv(['restore', archive, '--nodes', this.#lone.nodes]);
    const lines = await this.#exportOf(this.#firstAddress);
    const restored = await this.#exportOf(this.#lone.nodes);
    for (const [at, line] of lines.entries()) assert.equal(restored[at], line);
    assert.equal(restored.length, lines.length);
    assert.match((await this.#site.kv(['backup', 'history', archive, 'key:7'])).output, /7 \.\.\./);
    return `an archive that followed all moves restores the same ${lines.length} keys and elements`;
  }

  async roundTrip(): Promise<string> {
    const [site, one, many] = [this.#site, this.#lone.client, this.#site.client];
    await Promise.all([one, many].map((client) => client.call(['FLUSHALL'])));
    for (const line of EVERY_TYPE)
      await one.call(typeof line === 'string' ? line.split(' ') : line);
    await Promise.all(
      Array.from({ length: PLAIN_KEYS }, (_, at) => one.put(`plain:${at}`, `${at}`)),
    );
    const sha = `${await one.call(['SCRIPT', 'LOAD', SCRIPT])}`;
    const expected = await dump(one);

    await site.kv(['backup', 'create', this.#path('one.apexkv'), '--nodes', this.#lone.nodes]);
    await site.kv(['restore', this.#path('one.apexkv'), '--nodes', this.#firstAddress]);
    assert.deepEqual(await dump(many), expected);
    assert.equal(`${await many.call(['EVALSHA', sha, 1, 'plain:7'])}`, '7');

    await site.kv(['backup', 'create', this.#path('many.apexkv'), '--nodes', this.#firstAddress]);
    await one.call(['FLUSHALL']);
    await one.call(['SCRIPT', 'FLUSH']);
    await site.kv(['restore', this.#path('many.apexkv'), '--nodes', this.#lone.nodes]);
    assert.deepEqual(await dump(one), expected);
    assert.equal(`${await one.call(['EVALSHA', sha, 1, 'plain:7'])}`, '7');
    return `${Object.keys(expected).length} keys of every type went into ${GROUPS} groups and back`;
  }

  /** After `roundTrip`. It ends the nodes of the groups. */
  async otherTools(): Promise<string> {
    const [site, one, many] = [this.#site, this.#lone.client, this.#site.client];
    const expected = await dump(many);
    await many.call(['DEL', ...Array.from({ length: PLAIN_KEYS }, (_, at) => `plain:${at}`)]);
    await site.kv(['restore', this.#path('many.apexkv'), '--match', 'plain:*']);
    assert.deepEqual(await dump(many), expected);

    const lines = await this.#exportOf(this.#firstAddress);
    await many.call(['FLUSHALL']);
    await site.kv(['import', this.#path('export.jsonl')]);
    assert.equal((await this.#exportOf(this.#firstAddress)).length, lines.length);

    const last = await dump(many);
    await Promise.all(site.ids.map((id) => site.cluster.end(id, 'SIGKILL')));
    const [first, ...others] = site.ids.map((id) => site.cluster.directory(id));
    const partial = await site.attempt(['recover', first!]);
    assert.match(partial.stderr, /BACKUP_NOT_FOUND no directory has a log of groups? \d/);
    await site.kv(['recover', ...others, '--to', this.#path('recovered.apexkv')]);
    await one.call(['FLUSHALL']);
    await site.kv(['restore', this.#path('recovered.apexkv'), '--nodes', this.#lone.nodes]);
    assert.deepEqual(await dump(one), last);
    return '--match, export, import and recover cover all groups';
  }

  async #exportOf(address: string): Promise<string[]> {
    await this.#site.kv(['export', this.#path('export.jsonl'), '--nodes', address]);
    const lines = readFileSync(this.#path('export.jsonl'), 'utf8').trimEnd().split('\n');
    return lines.flatMap(byElement).sort();
  }
}

/** Clusters list the elements of a collection in different orders, and so cut its lines differently. */
function byElement(line: string): string[] {
  const { value, more: _, ...key } = JSON.parse(line);
  if (!Array.isArray(value) || key.type === 'list') return [line];
  return value.map((element) => JSON.stringify({ ...key, element }));
}
