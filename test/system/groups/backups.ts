/** Backups between one group and many, and the other tools that read or write all keys. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { dump, EVERY_TYPE } from '../../../src/cli/testing/every-type.ts';
import { addressText } from '../../../src/client/address.ts';
import { Cluster, until } from '../harness/cluster.ts';
import { NodeProcess } from '../harness/node-process.ts';
import type { Lab } from './lab.ts';
import { PATIENCE_MS } from './placement.ts';

const PLAIN_KEYS = 200;
const SCRIPT = 'return redis.call("GET", KEYS[1])';

/** A cluster of one node and one group, beside the lab's. */
export class Backups {
  readonly #lab: Lab;
  readonly #lone: Cluster;
  readonly #one: ApexClient;
  #many: ApexClient | null = null;
  #follower: NodeProcess | null = null;

  private constructor(lab: Lab, lone: Cluster) {
    this.#lab = lab;
    this.#lone = lone;
    this.#one = clientOf([this.#loneAddress]);
  }

  static async boot(lab: Lab): Promise<Backups> {
    const folder = join(lab.cluster.folder, 'lone');
    return new Backups(lab, await Cluster.boot({ name: 'lone', folder, size: 1 }, false));
  }

  get #loneAddress(): string {
    return addressText(this.#lone.address(1));
  }

  /** The tools are given only node 1, which holds half of the groups. */
  get #firstAddress(): string {
    return this.#lab.addressOf(1);
  }

  get #groups(): ApexClient {
    this.#many ??= clientOf(this.#lab.addresses);
    return this.#many;
  }

  #path(name: string): string {
    return join(this.#lab.cluster.folder, name);
  }

  /** It knows only node 2, which later leaves the cluster. */
  async follow(): Promise<void> {
    const words = ['backup', 'follow', this.#path('archive/'), '--interval', '1s'];
    const at = { logFile: this.#path('follow.log'), folder: this.#lab.cluster.folder };
    this.#follower = new NodeProcess(0, [...words, '--nodes', this.#lab.addressOf(2)], at);
    await until('the archive has a snapshot', PATIENCE_MS, async () => {
      assert(this.#follower!.isRunning, readFileSync(at.logFile, 'utf8'));
      return (await this.#lab.attempt('backup', 'verify', this.#path('archive/'))).status === 0;
    });
  }

  /** Nothing writes any more. */
  async checkArchive(): Promise<string> {
    const archive = this.#path('archive/');
    assert.equal(
      (await this.#follower!.stop()).status,
      0,
      readFileSync(this.#path('follow.log'), 'utf8'),
    );
    await this.#lab.kv('backup', 'verify', archive);
    await this.#lab.kv('restore', archive, '--nodes', this.#loneAddress);
    const lines = await this.#exportOf(this.#firstAddress);
    const restored = await this.#exportOf(this.#loneAddress);
    for (const [at, line] of lines.entries()) assert.equal(restored[at], line);
    assert.equal(restored.length, lines.length);
    assert.match(await this.#lab.kv('backup', 'history', archive, 'key:7'), /7 \.\.\./);
    return `an archive that followed all moves restores the same ${lines.length} keys and elements`;
  }

  async roundTrip(): Promise<string> {
    const [lab, one, many] = [this.#lab, this.#one, this.#groups];
    await Promise.all([one, many].map((client) => client.call(['FLUSHALL'])));
    for (const line of EVERY_TYPE)
      await one.call(typeof line === 'string' ? line.split(' ') : line);
    await Promise.all(
      Array.from({ length: PLAIN_KEYS }, (_, at) => one.put(`plain:${at}`, `${at}`)),
    );
    const sha = `${await one.call(['SCRIPT', 'LOAD', SCRIPT])}`;
    const expected = await dump(one);

    await lab.kv('backup', 'create', this.#path('one.apexkv'), '--nodes', this.#loneAddress);
    await lab.kv('restore', this.#path('one.apexkv'), '--nodes', this.#firstAddress);
    assert.deepEqual(await dump(many), expected);
    assert.equal(`${await many.call(['EVALSHA', sha, 1, 'plain:7'])}`, '7');

    await lab.kv('backup', 'create', this.#path('many.apexkv'), '--nodes', this.#firstAddress);
    await one.call(['FLUSHALL']);
    await one.call(['SCRIPT', 'FLUSH']);
    await lab.kv('restore', this.#path('many.apexkv'), '--nodes', this.#loneAddress);
    assert.deepEqual(await dump(one), expected);
    assert.equal(`${await one.call(['EVALSHA', sha, 1, 'plain:7'])}`, '7');
    return `${Object.keys(expected).length} keys of every type went into ${lab.size.groups} groups and back`;
  }

  /** After `roundTrip`. It ends the lab's nodes. */
  async otherTools(): Promise<string> {
    const [lab, one, many] = [this.#lab, this.#one, this.#groups];
    const expected = await dump(many);
    await many.call(['DEL', ...Array.from({ length: PLAIN_KEYS }, (_, at) => `plain:${at}`)]);
    await lab.kv('restore', this.#path('many.apexkv'), '--match', 'plain:*');
    assert.deepEqual(await dump(many), expected);

    const lines = await this.#exportOf(this.#firstAddress);
    await many.call(['FLUSHALL']);
    await lab.kv('import', this.#path('export.jsonl'));
    assert.equal((await this.#exportOf(this.#firstAddress)).length, lines.length);

    const last = await dump(many);
    await Promise.all(lab.members.map((id) => lab.cluster.end(id, 'SIGKILL')));
    const [first, ...others] = lab.members.map((id) => lab.cluster.directory(id));
    const partial = await lab.attempt('recover', first!);
    assert.match(partial.complaints, /BACKUP_NOT_FOUND no directory has a log of groups? \d/);
    await lab.kv('recover', ...others, '--to', this.#path('recovered.apexkv'));
    await one.call(['FLUSHALL']);
    await lab.kv('restore', this.#path('recovered.apexkv'), '--nodes', this.#loneAddress);
    assert.deepEqual(await dump(one), last);
    return '--match, export, import and recover cover all groups';
  }

  async close(): Promise<void> {
    await this.#follower?.end('SIGKILL');
    await Promise.all([this.#one.close(), this.#many?.close()]);
    await this.#lone.close();
  }

  async #exportOf(address: string): Promise<string[]> {
    await this.#lab.kv('export', this.#path('export.jsonl'), '--nodes', address);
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

const clientOf = (addresses: readonly string[]): ApexClient =>
  new ApexClient(addresses, { environment: false, timeoutMs: PATIENCE_MS });
