/** This Node as an engine, in a separate process. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Engine } from './engine.ts';
import type { EngineAnswer, EngineOrder } from './simulator.ts';

const run = promisify(execFile);
const RUNNER = fileURLToPath(new URL('./run-orders.ts', import.meta.url));
const ANSWER_BYTES_MAX = 16_777_216;

export const NODE_ENGINE: Engine = { name: `node ${process.versions.node}`, run: answersOf };

async function answersOf(module: string, orders: readonly EngineOrder[]): Promise<EngineAnswer[]> {
  const { stdout } = await run(process.execPath, [RUNNER, module, JSON.stringify(orders)], {
    maxBuffer: ANSWER_BYTES_MAX,
  });
  return JSON.parse(stdout);
}
