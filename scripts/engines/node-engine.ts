/**
 * Node of any version as an engine, in a separate process.
 *
 * Node 24 is installed from npm into a temporary folder, because the project itself has only one
 * Node (docs/internals/adr/0019-packages.md).
 */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { type Engine, EngineMissing } from './engine.ts';
import type { EngineAnswer, EngineOrder } from './simulator.ts';

const run = promisify(execFile);
const RUNNER = fileURLToPath(new URL('./run-orders.ts', import.meta.url));
const ANSWER_BYTES_MAX = 16_777_216;

export async function nodeEngine(program: string): Promise<Engine> {
  const { stdout } = await run(program, ['-p', 'process.versions.node']);
  return {
    name: `node ${stdout.trim()}`,
    run: async (module, orders) => answersOf(program, module, orders),
  };
}

/** The newest Node of a major version, installed into `folder`. */
export async function fetchedNode(major: number, folder: string): Promise<Engine> {
  // The package fetches its binary in an install script, which newer npm versions must allow.
  const manifest = { private: true, allowScripts: { node: true } };
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
  const flags = ['--no-save', '--no-audit', '--no-fund', '--loglevel=error', '--prefix', folder];
  try {
    await run('npm', ['install', ...flags, `node@${major}`], { cwd: folder });
  } catch (error) {
    const said = (error as { readonly stderr?: string }).stderr ?? String(error);
    throw new EngineMissing(`npm could not install node@${major}:\n${said.trim()}`);
  }
  return nodeEngine(join(folder, 'node_modules', '.bin', 'node'));
}

async function answersOf(
  program: string,
  module: string,
  orders: readonly EngineOrder[],
): Promise<EngineAnswer[]> {
  const { stdout } = await run(program, [RUNNER, module, JSON.stringify(orders)], {
    maxBuffer: ANSWER_BYTES_MAX,
  });
  return JSON.parse(stdout);
}
