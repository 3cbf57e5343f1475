/** A closed cluster, and the programs that a test runs against it. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Started, start } from '../deploy/processes.ts';
import { ADMIN_PASSWORD, bootClosed } from '../harness/closed-cluster.ts';
import type { Cluster } from '../harness/cluster.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { CheckFailed, demand } from '../harness/verdict.ts';

export class Lab {
  readonly cluster: Cluster;
  /** For the nodes' next start. */
  readonly flags: string[];
  readonly #started: Started[] = [];

  private constructor(cluster: Cluster, flags: string[]) {
    this.cluster = cluster;
    this.flags = flags;
  }

  static async boot(folder: string, flags: string[] = []): Promise<Lab> {
    const argsOf = (own: readonly string[]) => ['serve', ...own, '--wal-dir', folder, ...flags];
    return new Lab(await bootClosed({ name: 'etcd', folder, argsOf }), flags);
  }

  urls(ids: readonly number[] = this.cluster.ids): string {
    return ids.map((id) => `https://127.0.0.1:${this.cluster.member(id).port}`).join(',');
  }

  /** It is killed when the test ends. */
  start(command: readonly string[], env: NodeJS.ProcessEnv = {}): Started {
    const started = start(command, { ...process.env, ...env });
    this.#started.push(started);
    return started;
  }

  /** Starts `kv` as the admin. */
  startKv(words: readonly string[], env: NodeJS.ProcessEnv = {}): Started {
    const { authority, members } = this.cluster;
    const nodes = members.map(({ port }) => `127.0.0.1:${port}`).join(',');
    const login = { APEX_USER: 'admin', APEX_PASSWORD: ADMIN_PASSWORD, ...env };
    return this.start([LAUNCHER, ...words, '--nodes', nodes, '--tls-ca', authority.ca], login);
  }

  async kv(words: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
    const { ended, output } = this.startKv(words, env);
    demand((await ended) === 0, `kv ${words.join(' ')} has failed: ${output()}`);
    return output();
  }

  /** Returns the file's path. */
  write(name: string, content: string): string {
    const path = join(this.cluster.folder, name);
    writeFileSync(path, content);
    return path;
  }

  async close(): Promise<void> {
    for (const [at, { child, ended, output }] of this.#started.entries()) {
      child.kill('SIGKILL');
      await ended;
      this.write(`program-${at}.log`, output());
    }
    await this.cluster.close();
  }
}

/** If `test` fails, the exit status is 1 and the logs are kept. */
export async function withLab(flags: string[], test: (lab: Lab) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'apex-kv-etcd-'));
  const lab = await Lab.boot(folder, flags);
  try {
    await test(lab);
  } catch (error) {
    console.log('FAIL ', error instanceof CheckFailed ? error.message : error);
    console.log(`The logs are in ${folder}.`);
    process.exitCode = 1;
  } finally {
    await lab.close();
  }
  if (process.exitCode !== 1) rmSync(folder, { recursive: true });
}
