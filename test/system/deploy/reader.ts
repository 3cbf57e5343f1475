/**
 * The machines of docs/operate/systemd.md, and what a reader of the production guide does on them.
 */
import assert from 'node:assert/strict';
import { copyFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { eventually } from '../harness/repeat.ts';
import type { Machine } from './machine.ts';
import { type Instruction, readInstructions } from './page.ts';

export const FIRST_NODES = ['kv1', 'kv2', 'kv3'];
/** Of the first members. */
export const ADDRESSES = 'kv1:7001,kv2:7001,kv3:7001';
/** As the admin. */
export const CURL = 'curl -fsS --cacert tls/ca.crt -u "admin:$(cat admin.password)"';
const KEYS_PER_STEP = 200;

export const instructions = readInstructions();
/** No reader has run these yet. */
export const skipped = new Set(instructions);

/** Its functions are bound, so that a step can name those that it uses. */
export class Reader {
  /** The members. `replaceMachine` changes them. */
  readonly nodes = [...FIRST_NODES];
  /** By the names that the page uses. */
  readonly machines = new Map<string, Machine>();
  /** Keys 1 to this number were acknowledged. */
  #written = 0;

  readonly on = (name: string): Machine =>
    this.machines.get(name) ?? assert.fail(`no machine ${name}`);
  readonly monitor = (commands: string): Promise<string> => this.on('monitor').run(commands);
  readonly onNodes = (commands: string): Promise<string[]> =>
    Promise.all(this.nodes.map((name) => this.on(name).run(commands)));

  readonly execute = async (one: Instruction, machine = one.machine): Promise<string> => {
    skipped.delete(one);
    if (machine === 'every node') return (await this.onNodes(one.commands)).join('');
    return await this.on(machine).run(one.commands);
  };

  /** Runs a section, or one block of it, or one machine's part of that. Returns its output. */
  readonly follow = async (section: string, block?: number, machine?: string): Promise<string> => {
    const chosen = instructions
      .filter((one) => one.section === section && (block ?? one.block) === one.block)
      .filter((one) => (machine ?? one.machine) === one.machine);
    assert.notEqual(chosen.length, 0, `the page has no commands for ${section}`);
    let output = '';
    for (const one of chosen) output += await this.execute(one);
    return output;
  };

  /** From a path below one machine's /root into the /root of another. */
  readonly copy = (from: string, path: string, to: string): void =>
    copyFileSync(join(this.on(from).home, path), join(this.on(to).home, basename(path)));

  /** Gives each node these files of the monitor. `ID` stands for the node's id. */
  readonly distribute = (...paths: string[]): void => {
    for (const [at, name] of this.nodes.entries()) {
      for (const path of paths) this.copy('monitor', path.replace('ID', `${at + 1}`), name);
    }
  };

  readonly write = async (): Promise<void> => {
    const numbers = `seq ${this.#written + 1} ${this.#written + KEYS_PER_STEP}`;
    const puts = `${numbers} | sed 's/.*/PUT k& &/'`;
    await eventually(() => this.monitor(`${puts} | kv client ${this.#addresses}`));
    this.#written += KEYS_PER_STEP;
  };

  /** All nodes become ready, and each holds every acknowledged key in its own state. */
  readonly verify = async (): Promise<void> => {
    await this.monitor(`kv healthcheck --wait 3m ${this.#addresses}`);
    const numbers = `seq ${this.#written}`;
    const reads = `${numbers} | sed 's/.*/GET k& STALE/'`;
    const check = (name: string) => `${reads} | kv client ${name}:7001 | cmp - <(${numbers})`;
    await Promise.all(this.nodes.map((name) => eventually(() => this.monitor(check(name)))));
  };

  /** Waits until Prometheus has a result for the query. */
  readonly observe = (query: string): Promise<void> =>
    eventually(async () => {
      const url = 'localhost:9090/api/v1/query';
      const answer = await this.monitor(`curl -sS ${url} --data-urlencode 'query=${query}'`);
      assert.ok(JSON.parse(answer).data?.result.length > 0, `no result for ${query}: ${answer}`);
    });

  get #addresses(): string {
    return this.nodes.map((name) => `${name}:7001`).join();
  }
}
