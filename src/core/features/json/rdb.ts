/** The forms that a document has in the RDB files and payloads of Redis' JSON module. */
import { complete, type Job } from '../../budget/job.ts';
import { orRefusal } from '../../budget/refusal.ts';
import { expect } from '../../rdb/format.ts';
import type { RdbInput } from '../../rdb/input.ts';
import { moduleIdIn, moduleIdOf, oneStringReader, writeModuleValue } from '../../rdb/modules.ts';
import type { RdbOutput } from '../../rdb/output.ts';
import type { Part } from '../../rdb/parts.ts';
import { rewritePayload } from '../../rdb/payload.ts';
import { jsonOfCbor } from './cbor.ts';
import { JSON_TYPE } from './document.ts';
import { DOCUMENT_BYTES_MAX } from './limits.ts';

/** In this version, a value is one string with the document's text. */
export const TEXT_ID = moduleIdOf(JSON_TYPE, 3);
/** Redis 8.8 writes this version, whose string is CBOR. RESTORE does not read it. */
export const CBOR_ID = moduleIdOf(JSON_TYPE, 4);

const CBOR_READER = oneStringReader(JSON_TYPE, 'JSON value', jsonOfCbor);

export const READERS = new Map([
  [TEXT_ID, oneStringReader(JSON_TYPE, 'JSON value')],
  [CBOR_ID, CBOR_READER],
]);

/** Returns a payload in CBOR as one with text, or a phrase on its damage. Returns null for any other payload. */
export const convertPayload = (bytes: Uint8Array): Uint8Array | string | null =>
  moduleIdIn(bytes) === CBOR_ID ? complete(orRefusal(rewritePayload(bytes, convert))) : null;

function* convert(input: RdbInput, output: RdbOutput): Job {
  input.stringBytesMax = DOCUMENT_BYTES_MAX;
  output.byte(yield* input.byte());
  yield* input.u64();
  const parts: Part[] = [];
  yield* CBOR_READER.read(input, (part) => parts.push(part));
  const [document] = parts;
  expect(document?.kind === 'element', 'its document has over 256 MiB');
  yield* writeModuleValue(output, TEXT_ID, [document.value]);
}
