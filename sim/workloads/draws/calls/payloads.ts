/** What the workload gives to RESTORE. One character stands for each byte. */
import { latin1 } from '../../../../src/core/commands/arguments.ts';
import { ENCODING, VERSION } from '../../../../src/core/rdb/format.ts';
import { bytesOf } from '../../../check/reference/commands.ts';
import { framed, payloadOf } from '../../../check/reference/payloads.ts';
import { SAMPLES } from './samples.ts';

/** Enough for a tree. */
const MANY = Array.from({ length: 140 }, (_, n) => bytesOf(`${n}`));

const setOf = (items: Uint8Array[]) => payloadOf({ type: 'set', count: items.length, items });

function hashOf(times: (number | null)[]): Uint8Array {
  const items = times.map((expiresAtMs, n) => ({ name: MANY[n]!, value: MANY[n]!, expiresAtMs }));
  return payloadOf({ type: 'hash', hasTimes: true, count: items.length, items });
}

/** A hash whose fields expire at these Unix times. A field with null does not expire. */
export const timedPayload = (times: (number | null)[]): string => latin1(hashOf(times));

export const SMALL_PAYLOADS: readonly string[] = [
  ...Object.values(SAMPLES),
  setOf([]),
  hashOf([1]),
  hashOf([1, null, 4e12]),
  SAMPLES.hash.subarray(1),
  framed(VERSION.COMMON, (output) => output.bytes(Uint8Array.of(ENCODING.LIST, 2, 1, 7))),
].map(latin1);

/** The second fails when its tree is built. */
export const LARGE_PAYLOADS: readonly string[] = [
  setOf(MANY),
  hashOf(MANY.map((_, n) => 4e12 + n)),
  setOf([...MANY, MANY[0]!]),
  payloadOf({ type: 'list', count: MANY.length, items: MANY }),
  payloadOf({
    type: 'zset',
    count: MANY.length,
    items: MANY.map((member) => ({ member, score: 1 })),
  }),
].map(latin1);
