/** Redis 8.8 dumps a JSON document as CBOR, which a cluster's RESTORE does not read. So the importer converts it. */
import { concatBytes } from '../../base/bytes.ts';
import { complete, type Job } from '../../core/budget/job.ts';
import { UNMETERED } from '../../core/budget/meter.ts';
import { refusalIn } from '../../core/budget/refusal.ts';
import { Arguments } from '../../core/commands/arguments.ts';
import { wordsOf } from '../../core/features/replayed/stream-words.ts';
import { expect } from '../../core/rdb/format.ts';
import { CBOR_JSON_ID, moduleReaderOf, writeJsonValue } from '../../core/rdb/modules.ts';
import { RdbOutput } from '../../core/rdb/output.ts';
import type { Part } from '../../core/rdb/parts.ts';
import { inputOf, openPayload } from '../../core/rdb/payload.ts';
import { VALUE_BYTES_MAX } from '../../core/types.ts';
import { moduleIdIn } from './module-data.ts';

const PAYLOAD_WORD = 3;

/** Returns a RESTORE with the document as text, or what is wrong with its payload. Any other RESTORE stays as it is. */
export function withDocumentAsText(args: Arguments): Arguments | string {
  if (args.count <= PAYLOAD_WORD || moduleIdIn(args.view(PAYLOAD_WORD)) !== CBOR_JSON_ID)
    return args;
  const chunks: Uint8Array[] = [];
  const output = new RdbOutput(UNMETERED, (source, at, count) =>
    chunks.push(Uint8Array.from(source.subarray(at, at + count))),
  );
  const damage = complete(refusalIn(convert(args.view(PAYLOAD_WORD), output)));
  return damage ?? Arguments.of(wordsOf(args).with(PAYLOAD_WORD, concatBytes(chunks)));
}

function* convert(bytes: Uint8Array, output: RdbOutput): Job {
  const payload = yield* openPayload(bytes, UNMETERED);
  expect(payload !== null, 'its version or its checksum is wrong');
  const input = inputOf(payload, UNMETERED, VALUE_BYTES_MAX);
  output.byte(yield* input.byte());
  const parts: Part[] = [];
  yield* moduleReaderOf(yield* input.u64())!.read(input, (part) => parts.push(part));
  const [document] = parts;
  expect(document?.kind === 'element', 'its document has over 8 MiB');
  yield* writeJsonValue(output, document.value);
  output.u16(payload.version);
  output.end();
}
