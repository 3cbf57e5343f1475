/**
 * Runs the blocks of docs/operate/standby.md in a shell, with the addresses of two real clusters.
 *
 * A folder stands for /etc. In place of systemd, it runs the installed unit's own command line.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { REPOSITORY } from '../deploy/processes.ts';
import type { Cluster } from '../harness/cluster.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { type CommandLine, type Ran, run } from '../harness/programs.ts';
import { demand } from '../harness/verdict.ts';
import { nodesOf } from '../moving/move.ts';

const PAGE = readFileSync(join(REPOSITORY, 'docs/operate/standby.md'), 'utf8');

/** Each is named by its section and its number there, as in `Go back 2`. */
const BLOCKS = new Map<string, string>(
  PAGE.split(/^## /m).flatMap((text) =>
    [...text.matchAll(/^```sh\n(.*?)^```$/gms)].map(
      ([, lines], at) => [`${text.split('\n')[0]} ${at + 1}`, lines!] as const,
    ),
  ),
);

export class Operator implements Disposable {
  readonly unused = new Set(BLOCKS.keys());
  /** What all importers have said. */
  said = '';
  readonly #folder: string;
  readonly #sites: Readonly<Record<string, Cluster>>;
  #exports: string;
  #importer: ChildProcess | null = null;
  #ended: Promise<unknown[]> = Promise.resolve([]);

  constructor(folder: string, sites: { east: Cluster; west: Cluster }, adminPassword: string) {
    this.#folder = folder;
    this.#sites = sites;
    this.#exports = `export PATH="${dirname(LAUNCHER)}:$PATH" APEX_USER=admin APEX_PASSWORD=${adminPassword}\n`;
    mkdirSync(join(folder, 'etc/systemd/system'), { recursive: true });
    symlinkSync(join(REPOSITORY, 'deploy'), join(folder, 'deploy'));
    writeFileSync(join(folder, 'standby.password'), 'for both sites\n');
    for (const [name, { authority }] of Object.entries(sites)) {
      copyFileSync(authority.ca, join(folder, `${name}.crt`));
    }
  }

  block(name: string): string {
    demand(BLOCKS.has(name), `the manual has no block ${name}`);
    this.unused.delete(name);
    return BLOCKS.get(name)!;
  }

  try(lines: string): Promise<Ran> {
    return run(this.#shell(lines), { cwd: this.#folder });
  }

  /** Demands status 0, and returns all output. */
  async type(lines: string): Promise<string> {
    const { status, stdout, stderr } = await this.try(lines);
    demand(status === 0, `${lines}\nended with ${status}: ${stdout}${stderr}`);
    return stdout + stderr;
  }

  async follow(name: string): Promise<string> {
    const lines = this.block(name);
    const output = await this.type(lines);
    if (lines.startsWith('export ')) this.#exports += lines;
    if (lines.includes('systemctl enable --now apex-kv-standby')) this.startService();
    if (lines.includes('systemctl disable --now apex-kv-standby')) await this.end('SIGTERM');
    return output;
  }

  startService(): void {
    const path = join(this.#folder, 'etc/systemd/system/apex-kv-standby.service');
    const field = (name: string) =>
      new RegExp(`^${name}=(.*)`, 'm').exec(readFileSync(path, 'utf8'))![1]!;
    const setup = `unset APEX_USER APEX_PASSWORD APEX_SOURCE_PASSWORD; set -a; . ${field('EnvironmentFile')}`;
    this.start(field('ExecStart').replace('/usr/local/bin/', ''), setup);
  }

  /** Starts an importer. */
  start(line: string, setup = ''): void {
    const [program, ...args] = this.#shell(`${setup}\nexec ${line}`);
    this.#importer = spawn(program, args, {
      cwd: this.#folder,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#ended = once(this.#importer, 'close');
    this.#importer.stderr!.on('data', (text) => {
      this.said += text;
    });
  }

  /** Returns the importer's exit status. Without a signal it must end by itself. */
  async end(signal?: NodeJS.Signals): Promise<unknown> {
    if (signal !== undefined) this.#importer!.kill(signal);
    return (await this.#ended)[0];
  }

  [Symbol.dispose](): void {
    this.#importer?.kill('SIGKILL');
  }

  #shell(lines: string): CommandLine {
    const own = lines
      .replace(/^systemctl .*/gm, '')
      .replaceAll('/etc/', `${this.#folder}/etc/`)
      .replace(/\b(east|west):7001/g, (_, name) => nodesOf(this.#sites[name]!));
    return ['bash', '-ec', this.#exports + own];
  }
}
