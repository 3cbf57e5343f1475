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
import { flush, scaled, shortKey, valueOfSize } from './data.ts';
import { SILENCE_MS_MAX } from './exchange.ts';
import type { Sizes } from './row-trial.ts';
import type { Target } from './target.ts';

const KEY_BYTES = 4;
const LARGEST_PUTS = 8;

async function send(target: Target, what: string, parts: Partial<RequestView>, times = 1) {
  const connection = await Connection.open(target.address, SILENCE_MS_MAX);
  demand(typeof connection !== 'string', `no connection: ${connection}`);
  const ask = async (): Promise<void> => {
    const answer = await connection.request({ ...newRequestView(), flags: FLAG.TYPED, ...parts });
    if (answer.kind !== 'result') demand(false, JSON.stringify(answer));
  };
  await target
    .watch(`${times} × native ${what}`, () => Promise.all(Array.from({ length: times }, ask)))
    .finally(() => connection.close());
}

export async function runNative(target: Target, { scale, pipeline }: Sizes): Promise<void> {
  await flush(target.address);
  const key = Buffer.from('large');
  const value = valueOfSize(scaled(VALUE_BYTES_MAX, scale));
  await send(
    target,
    'PUT of the largest value',
    { command: REQUEST.PUT, key, value },
    LARGEST_PUTS,
  );
  await send(target, 'GET of the largest value', { command: REQUEST.GET, key }, pipeline);
  const length = Math.floor(
    (TX_BYTES_MAX * scale - TX_HEAD_BYTES) / (TX_COMMAND_BYTES + KEY_BYTES),
  );
  const keys = Array.from({ length }, (_, n) => Buffer.from(shortKey(n).padStart(KEY_BYTES)));
  for (const name of ['SET', 'GET', 'DELETE'] as const) {
    const command = name === 'GET' ? REQUEST.READ : REQUEST.TRANSACTION;
    const steps = encodeTransaction(keys.map((one) => ({ operation: TX[name], key: one })));
    await send(target, `transaction of ${length} × ${name}`, { command, value: steps });
  }
}
