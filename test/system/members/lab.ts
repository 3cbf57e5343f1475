/**
 * Machines made of network namespaces, each with one node. The test itself runs on a further one.
 * Node N is at 10.0.0.(10 + N).
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Network } from '../deploy/network.ts';
import { type Defer, runTest } from '../deploy/processes.ts';
import { CURRENT, NodeProcess, type Program } from '../harness/node-process.ts';

/** Set for the test's second process: the name of a namespace, up to its address. */
const { APEX_LAB } = process.env;
const OWN_HOST = '10.0.0.10';

export const hostOf = (id: number): string => `10.0.0.${10 + id}`;
export const addressOf = (id: number): string => `${hostOf(id)}:7001`;
export const addressesOf = (ids: readonly number[]): string => ids.map(addressOf).join(',');
/** The start of a command line for the machine of a node. */
export const on = (id: number): Program => ['nsenter', `--net=/run/netns/${APEX_LAB}${hostOf(id)}`];

export function runOn(id: number, ...command: string[]): void {
  const [program, ...args] = on(id);
  execFileSync(program, [...args, ...command]);
}

export class Lab {
  readonly folder: string;
  readonly nodes = new Map<number, NodeProcess>();

  constructor(folder: string) {
    this.folder = folder;
  }

  start(id: number, flags: readonly string[], program: Program = CURRENT): void {
    const folder = join(this.folder, `machine-${id}`);
    mkdirSync(folder, { recursive: true });
    const args = ['--id', `${id}`, '--listen', '0.0.0.0', '--advertise', hostOf(id), ...flags];
    const at = { folder, logFile: join(this.folder, `node-${id}.log`) };
    this.nodes.set(id, new NodeProcess(id, args, at, [...on(id), ...program]));
  }

  async end(ids: readonly number[], signal: NodeJS.Signals): Promise<void> {
    await Promise.all(ids.map((id) => this.nodes.get(id)!.end(signal)));
  }

  printLogs(): void {
    for (const { id, logFile } of this.nodes.values()) {
      const lines = readFileSync(logFile, 'utf8').split('\n').slice(-25);
      console.error(`--- node ${id}\n${lines.map((line) => line.slice(0, 400)).join('\n')}`);
    }
  }
}

export interface Setup {
  readonly machines: number;
  readonly tools: readonly string[];
  /** Runs first, with this system's network. */
  readonly prepare?: () => Promise<void>;
}

/** Makes the machines, and runs this program again on the test's own. There it runs `test`. */
export function inLab(setup: Setup, test: (lab: Lab, defer: Defer) => Promise<void>) {
  return runTest(['ip', 'nsenter', ...setup.tools], async (folder, defer) => {
    if (APEX_LAB !== undefined) {
      const lab = new Lab(folder);
      defer(() => lab.end([...lab.nodes.keys()], 'SIGKILL'));
      defer(() => process.exitCode === 1 && lab.printLogs());
      return await test(lab, defer);
    }
    await setup.prepare?.();
    const network = new Network();
    defer(() => network.remove());
    const own = network.add(OWN_HOST);
    for (let id = 1; id <= setup.machines; id++) network.add(hostOf(id));
    const env = { ...process.env, APEX_LAB: own.slice(0, -OWN_HOST.length) };
    const args = [`--net=/run/netns/${own}`, ...process.argv];
    process.exitCode = spawnSync('nsenter', args, { env, stdio: 'inherit' }).status ?? 1;
  });
}
