/** Runs standalone nodes and checks the errors that they exit with. */
import { join } from 'node:path';
import { type ErrorCode, errorRow } from '../../../src/base/errors.ts';
import { newRequestView, type RequestView } from '../../../src/core/protocol/client.ts';
import { FLAG, REQUEST } from '../../../src/core/protocol/wire.ts';
import { HOST } from '../../../src/runtime/testing/ports.ts';
import { until } from './cluster.ts';
import { Connection } from './connection.ts';
import { NodeProcess, readLog } from './node-process.ts';
import { demand } from './verdict.ts';

export const TIMEOUT_MS = 20_000;

/** A folder for standalone nodes, and the error codes seen so far. */
export class StandaloneNodes {
  readonly folder: string;
  readonly reported: ErrorCode[] = [];
  #runs = 0;

  constructor(folder: string) {
    this.folder = folder;
  }

  start(id: number, args: readonly string[]): NodeProcess {
    const logFile = join(this.folder, `run-${++this.#runs}.log`);
    const { folder } = this;
    return new NodeProcess(id, ['serve', '--id', `${id}`, ...args], { logFile, folder });
  }

  /** Checks that the node exits with this code in its last log line and the matching status. */
  async ends(node: NodeProcess, code: ErrorCode): Promise<void> {
    await until(`an exit with ${code}`, TIMEOUT_MS, async () => !node.isRunning);
    const { status } = await node.ended;
    const last = readLog(node.logFile).at(-1);
    const { exit, remedy } = errorRow(code);
    demand(
      last?.code === code,
      `expected ${code}, but the node exited with ${status}: ${last?.msg}`,
    );
    demand(status === exit, `${code} ends with ${status}, not ${exit}`);
    demand(last.msg.includes(remedy), `${code} does not say what to do: ${last.msg}`);
    this.reported.push(code);
  }
}

export async function isReady(port: number): Promise<boolean> {
  const url = `http://${HOST}:${port + 2000}/readyz`;
  return await fetch(url).then(
    ({ ok }) => ok,
    () => false,
  );
}

export async function connect(port: number): Promise<Connection> {
  const connection = await Connection.open({ host: HOST, port }, TIMEOUT_MS);
  demand(typeof connection !== 'string', `no connection to ${port}: ${connection}`);
  return connection;
}

export const putView = (parts: Partial<RequestView>): RequestView => ({
  ...newRequestView(),
  command: REQUEST.PUT,
  flags: FLAG.TYPED,
  ...parts,
});

/** Writes `count` values of `valueBytes` sequentially, one entry each. */
export async function fill(port: number, count: number, valueBytes: number): Promise<void> {
  const connection = await connect(port);
  const value = new Uint8Array(valueBytes).fill(0x2e);
  for (let at = 0; at < count; at++) {
    const answer = await connection.request(putView({ key: Uint8Array.of(at), value }));
    demand(answer.kind === 'result', `writing value ${at} failed: ${answer.kind}`);
  }
  connection.close();
}
