/**
 * Runs the blocks of docs/operate/standby.md in a shell, with the addresses of two real clusters.
 *
 * A folder stands for /etc. In place of systemd, it runs the installed unit's own command line.
 */
import { copyFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import {
  type CommandLine,
  type Ran,
  REPOSITORY,
  run,
  type Started,
  succeed,
} from '../harness/programs.ts';
import { demand } from '../harness/verdict.ts';

const PAGE = readFileSync(join(REPOSITORY, 'docs/operate/standby.md'), 'utf8');

/** Each is named by its section and its number there, as in `Go back 2`. */
const BLOCKS = new Map<string, string>(
  PAGE.split(/^## /m).flatMap((text) =>
    [...text.matchAll(/^```sh\n(.*?)^```$/gms)].map(
      ([, lines], at) => [`${text.split('\n')[0]} ${at + 1}`, lines!] as const,
    ),
  ),
);

export class Operator {
  readonly unused = new Set(BLOCKS.keys());
  readonly #fixture: Fixture;
  readonly #folder: string;
  readonly #sites: Readonly<Record<string, Cluster>>;
  #exports: string;
  #importer: Started | null = null;

  constructor(fixture: Fixture, sites: { east: Cluster; west: Cluster }, adminPassword: string) {
    const { folder } = fixture;
    this.#fixture = fixture;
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
    return (await succeed(this.#shell(lines), { cwd: this.#folder })).output;
  }

  async follow(name: string): Promise<string> {
    const lines = this.block(name);
    const output = await this.type(lines);
    if (lines.startsWith('export ')) this.#exports += lines;
    if (lines.includes('systemctl enable --now apex-kv-standby')) this.startService();
    if (lines.includes('systemctl disable --now apex-kv-standby')) await this.end('SIGTERM');
    return output;
  }

  startService(): Started {
    const path = join(this.#folder, 'etc/systemd/system/apex-kv-standby.service');
    const field = (name: string) =>
      new RegExp(`^${name}=(.*)`, 'm').exec(readFileSync(path, 'utf8'))![1]!;
    const setup = `unset APEX_USER APEX_PASSWORD APEX_SOURCE_PASSWORD; set -a; . ${field('EnvironmentFile')}`;
    return this.start(field('ExecStart').replace('/usr/local/bin/', ''), setup);
  }

  /** Starts an importer. */
  start(line: string, setup = ''): Started {
    const command = this.#shell(`${setup}\nexec ${line}`);
    this.#importer = this.#fixture.start(command, { cwd: this.#folder });
    return this.#importer;
  }

  /** Returns the importer's exit status. Without a signal it must end by itself. */
  end(signal?: NodeJS.Signals): Promise<number | null> {
    return signal === undefined ? this.#importer!.ended : this.#importer!.end(signal);
  }

  #shell(lines: string): CommandLine {
    const own = lines
      .replace(/^systemctl .*/gm, '')
      .replaceAll('/etc/', `${this.#folder}/etc/`)
      .replace(/\b(east|west):7001/g, (_, name) => this.#sites[name]!.nodes());
    return ['bash', '-ec', this.#exports + own];
  }
}
