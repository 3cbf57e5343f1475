/** Makes and reads whole payloads of DUMP at once, with the codec of the real store. */
import { concatBytes } from '../../../src/base/bytes.ts';
import { complete, type Job } from '../../../src/core/budget/job.ts';
import { UNMETERED } from '../../../src/core/budget/meter.ts';
import { refusalIn } from '../../../src/core/budget/refusal.ts';
import { READERS } from '../../../src/core/features/json/rdb.ts';
import { ENCODING, expect } from '../../../src/core/rdb/format.ts';
import { RdbOutput } from '../../../src/core/rdb/output.ts';
import type { Part, ValueType } from '../../../src/core/rdb/parts.ts';
import { inputOf, openPayload } from '../../../src/core/rdb/payload.ts';
import { readerOf } from '../../../src/core/rdb/values.ts';
import { type Value, writeBody } from '../../../src/core/rdb/writer.ts';

/** `write` returns the version. */
function withFooter(write: (output: RdbOutput) => number): Uint8Array {
  const chunks: Uint8Array[] = [];
  const output = new RdbOutput(UNMETERED, (source, at, count) => {
    chunks.push(new Uint8Array(source.subarray(at, at + count)));
  });
  output.u16(write(output));
  output.end();
  return concatBytes(chunks);
}

export const framed = (version: number, write: (output: RdbOutput) => void): Uint8Array =>
  withFooter((output) => {
    write(output);
    return version;
  });

export const payloadOf = (value: Value): Uint8Array =>
  withFooter((output) => complete(writeBody(output, value)));

/** Null: its frame is wrong. A text: its damage. */
export function partsOf(
  bytes: Uint8Array,
  isBeforeRedis8 = false,
): { type: ValueType; parts: Part[] } | string | null {
  const payload = complete(openPayload(bytes, UNMETERED));
  if (payload === null) return null;
  const input = inputOf(payload, UNMETERED, 0x100_0000);
  input.isBeforeRedis8 = isBeforeRedis8;
  const parts: Part[] = [];
  const found = { type: 'string' as ValueType };
  function* read(): Job {
    const encoding = yield* input.byte();
    const isModule = encoding === ENCODING.MODULE;
    const reader = isModule
      ? (READERS.get(yield* input.u64()) ?? null)
      : readerOf(encoding, payload!.version);
    expect(reader !== null, 'its encoding is unknown');
    found.type = reader.type;
    yield* reader.read(input, (part) => void parts.push(part));
  }
  const damage = complete(refusalIn(read()));
  if (damage !== null) return damage;
  return complete(input.isAtEnd()) ? { type: found.type, parts } : 'bytes follow the value';
}
