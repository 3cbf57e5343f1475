/** A test machine: its own network, processes, files and systemd (boot.sh). */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { Started, succeed } from '../harness/programs.ts';
import { eventually } from '../harness/repeat.ts';
import { initOf, onlyVariables, SYSTEM_PATH, signalInit } from './namespaces.ts';
import type { Network } from './network.ts';

const ENVIRONMENT = onlyVariables({ PATH: SYSTEM_PATH, HOME: '/root', LANG: 'C.UTF-8' });

export class Machine {
  readonly name: string;
  /** The machine's /root, as seen from outside. */
  readonly home: string;
  readonly #folder: string;
  readonly #network: Network;
  readonly #namespace: string;
  readonly #cgroup: string;
  #init: Started | null = null;

  constructor(name: string, address: string, network: Network, parent: string) {
    this.name = name;
    this.#folder = join(parent, name);
    this.home = join(this.#folder, 'root/root');
    this.#network = network;
    this.#namespace = network.add(address);
    this.#cgroup = join(ownCgroup(), this.#namespace);
  }

  get isOn(): boolean {
    return this.#init !== null;
  }

  async powerOn(): Promise<void> {
    mkdirSync(this.#cgroup);
    this.#network.setCable(this.#namespace, true);
    const init = new Started([
      ...['sh', '-c', 'echo $$ > "$0/cgroup.procs" && exec "$@"', this.#cgroup],
      ...['nsenter', `--net=/run/netns/${this.#namespace}`],
      ...['unshare', '--mount', '--pid', '--uts', '--ipc', '--cgroup', '--kill-child'],
      ...['test/system/deploy/boot.sh', this.#folder, this.name],
    ]);
    this.#init = init;
    const isUp = await eventually(async () => {
      if (init.child.exitCode !== null) return false;
      // Before boot.sh has changed its root, a command would see this system's files.
      const program = readFileSync(`/proc/${initOf(init.child)}/comm`, 'utf8');
      if (program !== 'systemd\n') throw new Error(`${this.name} does not boot`);
      await this.run('systemctl is-active systemd-journald');
      return true;
    });
    if (!isUp) throw new Error(`${this.name} does not boot:\n${init.output}`);
  }

  /** Without warning: peers see no closed connection. */
  async powerOff(): Promise<void> {
    const init = this.#init;
    if (init === null) return;
    this.#init = null;
    this.#network.setCable(this.#namespace, false);
    await signalInit(init, 'SIGKILL');
    await eventually(async () => removeCgroup(this.#cgroup));
  }

  /** Runs commands in a new shell of root. Throws at the first that fails. */
  async run(commands: string): Promise<string> {
    if (this.#init === null) throw new Error(`${this.name} is off`);
    const enter = ['nsenter', '--all', `--target=${initOf(this.#init.child)}`];
    const script = `cd; [ ! -e .bashrc ] || . ./.bashrc\n${commands}`;
    // Bash would take its input, which is a socket, for a remote login, and read its start-up files.
    const shell = ['bash', '--norc', '-euo', 'pipefail', '-c', script];
    return (await succeed([...enter, ...shell], ENVIRONMENT)).output;
  }
}

/** A machine's cgroup is below ours, so our limits hold for it. */
function ownCgroup(): string {
  const mount = /^\S+ (\S+) cgroup2 /m.exec(readFileSync('/proc/mounts', 'utf8'));
  const path = /^0::(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'));
  if (mount === null || path === null) throw new Error('systemd needs a mounted cgroup2');
  return join(mount[1]!, path[1]!);
}

function removeCgroup(path: string): void {
  if (!existsSync(path)) return;
  for (const entry of readdirSync(path, { withFileTypes: true })) {
    if (entry.isDirectory()) removeCgroup(join(path, entry.name));
  }
  rmdirSync(path);
}
