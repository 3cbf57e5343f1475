/**
 * Machines made of network namespaces, each with one node. The test's own network joins them.
 * Node N is at 10.0.0.(10 + N).
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Network } from '../deploy/network.ts';
import type { Fixture } from '../harness/fixture.ts';
import { CURRENT, NodeProcess, type Program } from '../harness/node-process.ts';

const OWN_HOST = '10.0.0.10';

export const MACHINE_NEEDS = ['root', 'ip', 'nsenter'];

export const hostOf = (id: number): string => `10.0.0.${10 + id}`;
export const addressOf = (id: number): string => `${hostOf(id)}:7001`;
export const addressesOf = (ids: readonly number[]): string => ids.map(addressOf).join(',');

export class Machines {
  readonly folder: string;
  readonly nodes = new Map<number, NodeProcess>();
  /** Node N is in the namespace at N - 1. */
  readonly #namespaces: readonly string[];

  /** The check must have called `enterOwnNetwork`, and can make only one set of machines. */
  constructor(fixture: Fixture, count: number) {
    const network = new Network(fixture);
    network.join(OWN_HOST);
    this.folder = fixture.folder;
    this.#namespaces = Array.from({ length: count }, (_, at) => network.add(hostOf(at + 1)));
    fixture.defer(() => this.end([...this.nodes.keys()], 'SIGKILL'));
  }

  /** The start of a command line for the machine of a node. */
  on(id: number): Program {
    return ['nsenter', `--net=/run/netns/${this.#namespaces[id - 1]}`];
  }

  start(id: number, flags: readonly string[], program: Program = CURRENT): void {
    const folder = join(this.folder, `machine-${id}`);
    mkdirSync(folder, { recursive: true });
    const args = ['--id', `${id}`, '--listen', '0.0.0.0', '--advertise', hostOf(id), ...flags];
    const at = { folder, logFile: join(this.folder, `node-${id}.log`) };
    this.nodes.set(id, new NodeProcess(id, args, at, [...this.on(id), ...program]));
  }

  async end(ids: readonly number[], signal: NodeJS.Signals): Promise<void> {
    await Promise.all(ids.map((id) => this.nodes.get(id)!.end(signal)));
  }
}
