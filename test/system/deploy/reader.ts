/**
 * The machines of docs/operate/systemd.md, and what a reader of the production guide does on them.
 */
import assert from 'node:assert/strict';
import { copyFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Machine } from './machine.ts';
import { type Instruction, readInstructions } from './page.ts';
import { eventually } from './processes.ts';

/** The members. `replaceMachine` changes them. */
export const NODES = ['kv1', 'kv2', 'kv3'];
/** Of the first members. */
export const ADDRESSES = 'kv1:7001,kv2:7001,kv3:7001';
/** As the admin. */
export const CURL = 'curl -fsS --cacert tls/ca.crt -u "admin:$(cat admin.password)"';
const KEYS_PER_STEP = 200;

export const instructions = readInstructions();
export const skipped = new Set(instructions);
/** By the names that the page uses. */
export const machines = new Map<string, Machine>();
/** Keys 1 to this number were acknowledged. */
let written = 0;

export const on = (name: string): Machine =>
  machines.get(name) ?? assert.fail(`no machine ${name}`);
export const monitor = (commands: string): Promise<string> => on('monitor').run(commands);
export const onNodes = (commands: string): Promise<string[]> =>
  Promise.all(NODES.map((name) => on(name).run(commands)));

export async function execute(one: Instruction, machine = one.machine): Promise<string> {
  skipped.delete(one);
  if (machine === 'every node') return (await onNodes(one.commands)).join('');
  return await on(machine).run(one.commands);
}

/** Runs a section, or one block of it, or one machine's part of that. Returns its output. */
export async function follow(section: string, block?: number, machine?: string): Promise<string> {
  const chosen = instructions
    .filter((one) => one.section === section && (block ?? one.block) === one.block)
    .filter((one) => (machine ?? one.machine) === one.machine);
  assert.notEqual(chosen.length, 0, `the page has no commands for ${section}`);
  let output = '';
  for (const one of chosen) output += await execute(one);
  return output;
}

/** From a path below one machine's /root into the /root of another. */
export function copy(from: string, path: string, to: string): void {
  copyFileSync(join(on(from).home, path), join(on(to).home, basename(path)));
}

/** Gives each node these files of the monitor. `ID` stands for the node's id. */
export function distribute(...paths: string[]): void {
  for (const [at, name] of NODES.entries()) {
    for (const path of paths) copy('monitor', path.replace('ID', `${at + 1}`), name);
  }
}

const addressesNow = (): string => NODES.map((name) => `${name}:7001`).join();

export async function write(): Promise<void> {
  const numbers = `seq ${written + 1} ${written + KEYS_PER_STEP}`;
  const puts = `${numbers} | sed 's/.*/PUT k& &/'`;
  await eventually(() => monitor(`${puts} | kv client ${addressesNow()}`));
  written += KEYS_PER_STEP;
}

/** All nodes become ready, and each holds every acknowledged key in its own state. */
export async function verify(): Promise<void> {
  await monitor(`kv healthcheck --wait 3m ${addressesNow()}`);
  const reads = `seq ${written} | sed 's/.*/GET k& STALE/'`;
  const check = (name: string) => `${reads} | kv client ${name}:7001 | cmp - <(seq ${written})`;
  await Promise.all(NODES.map((name) => eventually(() => monitor(check(name)))));
}

/** Waits until Prometheus has a result for the query. */
export function observe(query: string): Promise<void> {
  return eventually(async () => {
    const url = 'localhost:9090/api/v1/query';
    const answer = await monitor(`curl -sS ${url} --data-urlencode 'query=${query}'`);
    assert.ok(JSON.parse(answer).data?.result.length > 0, `no result for ${query}: ${answer}`);
  });
}
