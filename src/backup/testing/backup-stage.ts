/** What the tests of backups share: a place in memory, and lone nodes with a client. */

import { cpSync, lstatSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { ApexClient, type Word } from '../../../clients/js/apex_kv.mjs';
import { isFormed } from '../../core/raft/configurations.ts';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import type { Settings } from '../../core/types.ts';
import type { NodeConfig } from '../../node/config.ts';
import { type BootOptions, until } from '../../runtime/testing/cluster.ts';
import { HOST } from '../../runtime/testing/ports.ts';
import { Stage } from '../../runtime/testing/stage.ts';
import { Progress } from '../../terminal/progress.ts';
import { Account } from '../../transfer/account.ts';
import { LongRequests } from '../../transfer/long-requests.ts';
import type { Archive } from '../archive.ts';
import { Archiver, type FollowOptions } from '../archiving/archiver.ts';
import { BackupError } from '../failure.ts';
import { findArchives } from '../finding.ts';
import { takeFull } from '../full.ts';
import type { Chunks, Place } from '../places/place.ts';
import { Target } from '../restore/target.ts';
import { restoreWhole, type WholeJob } from '../restore/whole.ts';
import { Source } from '../source.ts';
import { type Plan, planLatest } from '../timeline.ts';

/** A node that restarts waits for one election timeout, even if it is alone. */
export const QUICK_ELECTIONS = { electionTimeoutMs: 100, heartbeatMs: 20 };

export class MemoryPlace implements Place {
  readonly files = new Map<string, Buffer>();
  isDown = false;

  pathOf(name: string): string {
    return name;
  }

  async list(prefix: string) {
    const files = [...this.files].map(([name, { length }]) => ({ name, bytes: length }));
    return files.filter(({ name }) => name.startsWith(prefix));
  }

  async read(name: string, from: number, to: number) {
    return this.files.get(name)?.subarray(from, to) ?? null;
  }

  async write(name: string, chunks: Chunks): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    if (this.isDown) throw new BackupError('PLACE_FAILED', 'the place is down');
    this.files.set(name, Buffer.concat(parts));
  }

  async remove(name: string): Promise<void> {
    this.files.delete(name);
  }
}

export const archiveIn = async (place: Place): Promise<Archive> =>
  (await findArchives({ place, file: null }))[0]!;

export class Transcript extends Progress {
  readonly lines: string[];
  readonly account = new Account(this) as Account & { readonly progress: Transcript };

  constructor(lines: string[] = []) {
    const output = { write: (text: string) => lines.push(text.trimEnd()) };
    super(output, output);
    this.lines = lines;
  }

  untilSaid(pattern: RegExp, times = 1): Promise<void> {
    return until(() => this.lines.filter((line) => pattern.test(line)).length >= times);
  }
}

/** It is closed after the test. */
export class LoneNode extends Stage {
  client!: ApexClient;
  #flags: [Partial<Settings>, Partial<NodeConfig>] = [{}, {}];

  #options: BootOptions = {};

  static async boot(
    settings: Partial<Settings> = {},
    knobs: Partial<NodeConfig> = {},
    options: BootOptions = {},
  ) {
    const node = new LoneNode();
    node.#options = options;
    await node.open();
    onTestFinished(() => node.close());
    onTestFinished(async () => node.client?.close());
    await node.start(settings, knobs);
    return node;
  }

  /** Starts it, or restarts it on its directory. `settings` are those that its flags ask for. */
  async start(
    settings: Partial<Settings> = {},
    knobs: Partial<NodeConfig> = {},
    ports?: BootOptions['ports'],
  ): Promise<void> {
    this.#flags = [settings, knobs];
    await this.client?.close();
    await this.stop();
    await this.boot(1, {
      ...this.#options,
      ports,
      knobs: { settings: { ...DEFAULT_SETTINGS, ...settings }, ...knobs },
    });
    const { listeners, daemon } = this.members[0]!;
    const { state } = daemon.node;
    const { groupCount = 1 } = settings;
    await until(() => state.groups.filter(({ store }) => store.settings).length === groupCount);
    await until(() => state.groups.every(({ raft }) => isFormed(raft)));
    this.client = new ApexClient(HOST, listeners.ports.port, { environment: false });
  }

  /** Copies its directory during a restart. The result puts the node back to that copy. */
  async copy(): Promise<() => Promise<void>> {
    const copy = mkdtempSync(join(this.directory, 'copy-'));
    await this.#restartAround(() => cpSync(this.path, copy, { recursive: true }));
    return () => this.#putBack(copy);
  }

  /** Like `copy`, but no election follows. So an idle group loses nothing when the node is put back. */
  copyWhileRunning(): () => Promise<void> {
    const copy = mkdtempSync(join(this.directory, 'copy-'));
    cpSync(this.path, copy, { recursive: true, filter: (path) => !lstatSync(path).isSocket() });
    return () => this.#putBack(copy);
  }

  #putBack(copy: string): Promise<void> {
    return this.#restartAround(() => {
      rmSync(this.path, { recursive: true });
      cpSync(copy, this.path, { recursive: true });
    });
  }

  /** Restarts it on the same ports, so that tools find it again. */
  async #restartAround(change: () => void): Promise<void> {
    const ports = this.members.map(({ listeners }) => listeners.ports);
    await this.client.close();
    await this.stop();
    change();
    const [settings, knobs] = this.#flags;
    await this.start(settings, { ...QUICK_ELECTIONS, ...knobs }, ports);
    await this.settle();
  }

  /** Takes a snapshot of every group. With `trailingEntries: 0`, that drops all of its log. */
  async compact(): Promise<void> {
    const source = await this.source();
    for (const { id, raft } of this.members[0]!.daemon.node.state.groups) {
      const mark = await source.position(id);
      for await (const _ of await source.snapshot(mark, () => {}));
      await until(() => raft.log.baseIndex >= mark.index);
    }
  }

  get long(): LongRequests {
    return new LongRequests([this.address()], 60_000, { tls: null, login: null });
  }

  /** Returns this node as the target of a restore. */
  asTarget(): Target {
    return new Target(this.client, this.long);
  }

  get path(): string {
    return join(this.directory, 'apex-1');
  }

  /** Each line is a command, with spaces between its words. Returns the last reply. */
  async run(...lines: (string | readonly Word[])[]): Promise<unknown> {
    let reply: unknown;
    for (const line of lines) {
      reply = await this.client.call(typeof line === 'string' ? line.split(' ') : line);
    }
    return reply;
  }

  /** Grants a lease, and writes these keys under it. Returns its token. */
  async lease(name: string, ...keys: string[]): Promise<number> {
    const token = (await this.run(`LEASE GRANT ${name} 600000 OWNER me`)) as number;
    const attach = ['LEASE', 'ATTACH', name, token, keys.length, ...keys];
    if (keys.length > 0) await this.client.callAll([attach, ...keys.map((it) => ['SET', it, 1])]);
    return token;
  }

  source(): Promise<Source> {
    return Source.open([this.address(1, 'httpPort')], { tls: null, login: null });
  }

  async backUp(place: Place = new MemoryPlace(), name = 'full.apexkv'): Promise<Plan> {
    const taking = {
      source: await this.source(),
      account: new Transcript().account,
      patienceMs: 60_000,
    };
    await takeFull({ place, name, origin: 'create' }, taking);
    return planLatest(await archiveIn(place));
  }

  /** The returned `stop` stores everything that was acknowledged. */
  async follow(place: Place, given: Partial<FollowOptions> = {}) {
    const usual = { intervalMs: 20, snapshotEveryMs: 1e9, keepMs: 1e9, bufferBytes: 1e9 };
    const [progress, source, abort] = [
      new Transcript(),
      await this.source(),
      new AbortController(),
    ];
    const follower = await Archiver.open(place, source, { ...usual, ...given }, progress.account);
    const running = follower.run(abort.signal);
    const stop = (): Promise<void> => {
      abort.abort();
      return running;
    };
    let hasEnded = false;
    onTestFinished(() => (hasEnded ? undefined : stop()));
    const untilStored = async (): Promise<void> => {
      const now = performance.now();
      await until(() => follower.writer.base !== null && follower.ageMs < performance.now() - now);
    };
    await untilStored();
    /** For a run that should fail by itself. */
    const untilEnded = () =>
      running.finally(() => {
        hasEnded = true;
      });
    return { follower, progress, stop, untilStored, untilEnded };
  }

  restore(plan: Plan, given: Partial<WholeJob> = {}) {
    const choices = {
      isDryRun: false,
      trustsClock: false,
      keepsUsers: false,
    };
    const job = {
      plan,
      target: this.asTarget(),
      account: new Transcript().account,
      ...choices,
    };
    return restoreWhole({ ...job, changeSettings: async () => {}, ...given });
  }
}
