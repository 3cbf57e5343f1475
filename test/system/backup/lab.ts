/** A closed cluster to back up, a closed node to restore into, and the commands that work on them. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { addressText } from '../../../src/client/address.ts';
import { httpGet } from '../../../src/client/http.ts';
import { HOST } from '../../../src/runtime/testing/ports.ts';
import { ADMIN_PASSWORD, bootClosed, setUser } from '../harness/closed-cluster.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { LAUNCHER, NodeProcess } from '../harness/node-process.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import { type Ran, run } from '../harness/run.ts';

export const ADMIN = { user: 'admin', password: ADMIN_PASSWORD };
/** As from `kv user add --backup`. */
const RIGHT = ['+@read', '+@backup'];
export const ARCHIVER = { user: 'archiver', password: 'the password of archiver' };
export const KEYS_OF_S3 = {
  AWS_ACCESS_KEY_ID: 'made-up',
  AWS_SECRET_ACCESS_KEY: 'made-up-secret',
  AWS_EC2_METADATA_DISABLED: 'true',
};

type Login = typeof ADMIN;

export const timeText = (ms: number): string => new Date(ms).toISOString();

export class Site {
  readonly cluster: Cluster;
  readonly client: ApexClient;
  #started = 0;

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.client = this.connect(ADMIN);
  }

  static async boot(folder: string, size: number, flags: readonly string[] = []): Promise<Site> {
    const argsOf = (own: readonly string[]) => ['serve', ...own, '--wal-dir', folder, ...flags];
    return new Site(await bootClosed({ name: 'backup', folder, size, argsOf }));
  }

  async addArchiver(): Promise<void> {
    await setUser(this.cluster, 1, ARCHIVER.user, 'on', `>${ARCHIVER.password}`, ...RIGHT);
  }

  connect(login: Login, addresses = this.#addresses): ApexClient {
    const { cluster } = this;
    const options = { ...login, tls: { caFile: cluster.authority.ca }, timeoutMs: PATIENCE_MS };
    return new ApexClient(addresses, options);
  }

  /** Runs `kv` to its end. */
  attempt(words: readonly string[], login = ADMIN): Promise<Ran> {
    return run(LAUNCHER, words, { env: this.#environment(login) });
  }

  /** The same, but it must succeed. Returns its stdout. */
  async kv(words: readonly string[], login = ADMIN): Promise<string> {
    const { status, out, complaints } = await this.attempt(words, login);
    assert.equal(status, 0, `kv ${words.join(' ')}:\n${out}${complaints}`);
    return out;
  }

  start(words: readonly string[], login = ADMIN): Tool {
    const { folder } = this.cluster;
    const logFile = join(folder, `tool-${++this.#started}.log`);
    return new Tool(0, words, { logFile, folder, env: this.#environment(login) });
  }

  async leader(): Promise<number> {
    const { cluster } = this;
    const tls = { caFile: cluster.authority.ca, certFile: null, keyFile: null, serverName: null };
    const address = { host: HOST, port: cluster.member(1).port + 2000 };
    let leader: number | null = null;
    await until('a leader', PATIENCE_MS, async () => {
      const page = await httpGet(address, '/api/v1/members', PATIENCE_MS, { tls, login: ADMIN });
      leader = typeof page === 'string' ? null : (JSON.parse(page.body).leader ?? null);
      return leader !== null;
    });
    return leader!;
  }

  async count(db = 0): Promise<number> {
    return await this.client.count({ db });
  }

  /** Takes a lock, and returns its fencing token. */
  async grant(name: string): Promise<number> {
    return (await this.client.call(['LEASE', 'GRANT', name, 86_400_000])) as number;
  }

  async flush(): Promise<void> {
    await this.client.call(['FLUSHALL']);
  }

  async close(): Promise<void> {
    await this.client.close();
    await this.cluster.close();
  }

  get #addresses(): string {
    return this.cluster.ids.map((id) => addressText(this.cluster.address(id))).join(',');
  }

  /** Nothing is inherited that could name another server. */
  #environment({ user, password }: Login): NodeJS.ProcessEnv {
    const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('AWS_'));
    const where = { APEX_NODES: this.#addresses, APEX_TLS_CA: this.cluster.authority.ca };
    const login = { APEX_USER: user, APEX_PASSWORD: password };
    return { ...Object.fromEntries(inherited), ...KEYS_OF_S3, ...where, ...login };
  }
}

export interface Cost {
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly peakMiB: number;
}

const TICKS_PER_SECOND = 100;

/** A command that runs beside the test. */
export class Tool extends NodeProcess {
  readonly #startedAt = performance.now();

  get output(): string {
    return readFileSync(this.logFile, 'utf8');
  }

  untilSaid(pattern: RegExp): Promise<void> {
    return until(`${this.logFile} has ${pattern}`, PATIENCE_MS, async () => {
      const { isRunning } = this;
      assert(isRunning || pattern.test(this.output), `the command has ended:\n${this.output}`);
      return pattern.test(this.output);
    });
  }

  /** Waits for its success. The figures are those of the last look. */
  async succeed(): Promise<Cost> {
    let [cpuSeconds, peakMiB] = [0, 0];
    const look = (): void => {
      if (!this.isRunning || !existsSync(`/proc/${this.pid}`)) return;
      const fields = readFileSync(`/proc/${this.pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
      const peak = /^VmHWM:\s*(\d+)/m.exec(readFileSync(`/proc/${this.pid}/status`, 'utf8'));
      cpuSeconds = (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
      if (peak !== null) peakMiB = Number(peak[1]) / 1024;
    };
    const timer = setInterval(look, 20);
    const { status } = await this.ended.finally(() => clearInterval(timer));
    assert.equal(status, 0, this.output);
    return { seconds: (performance.now() - this.#startedAt) / 1000, cpuSeconds, peakMiB };
  }

  async finish(): Promise<void> {
    this.signal('SIGTERM');
    await this.succeed();
  }
}

export interface Lab {
  readonly folder: string;
  readonly isShort: boolean;
  readonly source: Site;
  readonly target: Site;
}

/** Calls `step` with 0, 1, 2… The returned function stops that, and gives the number of steps. */
export function repeat(step: (turn: number) => Promise<unknown>): () => Promise<number> {
  let isStopped = false;
  const running = (async () => {
    let turn = 0;
    while (!isStopped) await step(turn++);
    return turn;
  })();
  running.catch(() => {});
  return () => {
    isStopped = true;
    return running;
  };
}
