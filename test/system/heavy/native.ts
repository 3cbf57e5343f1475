/** The heavy inputs that only a native client can send. */
import { newRequestView, type RequestView } from '../../../src/core/protocol/client.ts';
import { FLAG, REQUEST } from '../../../src/core/protocol/wire.ts';
import {
  TX,
  TX_BYTES_MAX,
  TX_COMMAND_BYTES,
  TX_HEAD_BYTES,
} from '../../../src/core/transaction.ts';
import { encodeTransaction } from '../../../src/core/transaction-objects.ts';
import { VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import { Connection } from '../harness/connection.ts';
import { demand } from '../harness/verdict.ts';
import { flush, shortKey, valueOfSize } from './data.ts';
import { SILENCE_MS_MAX } from './exchange.ts';
import { PIPELINE_COMMANDS_MAX } from './row-trial.ts';
import type { TimedNode } from './timed-node.ts';

const KEY_BYTES = 4;
const LARGEST_PUTS = 8;

async function send(node: TimedNode, what: string, parts: Partial<RequestView>, times = 1) {
  const connection = await Connection.open(node.address, SILENCE_MS_MAX);
  demand(typeof connection !== 'string', `no connection: ${connection}`);
  const ask = async (): Promise<void> => {
    const answer = await connection.request({ ...newRequestView(), flags: FLAG.TYPED, ...parts });
    if (answer.kind !== 'result') demand(false, JSON.stringify(answer));
  };
  await node
    .watch(`${times} × native ${what}`, () => Promise.all(Array.from({ length: times }, ask)))
    .finally(() => connection.close());
}

export async function runNative(node: TimedNode): Promise<void> {
  await flush(node.address);
  const key = Buffer.from('large');
  const value = valueOfSize(VALUE_BYTES_MAX);
  await send(node, 'PUT of the largest value', { command: REQUEST.PUT, key, value }, LARGEST_PUTS);
  await send(
    node,
    'GET of the largest value',
    { command: REQUEST.GET, key },
    PIPELINE_COMMANDS_MAX,
  );
  const length = Math.floor((TX_BYTES_MAX - TX_HEAD_BYTES) / (TX_COMMAND_BYTES + KEY_BYTES));
  const keys = Array.from({ length }, (_, n) => Buffer.from(shortKey(n).padStart(KEY_BYTES)));
  for (const name of ['SET', 'GET', 'DELETE'] as const) {
    const command = name === 'GET' ? REQUEST.READ : REQUEST.TRANSACTION;
    const steps = encodeTransaction(keys.map((one) => ({ operation: TX[name], key: one })));
    await send(node, `transaction of ${length} × ${name}`, { command, value: steps });
  }
}
