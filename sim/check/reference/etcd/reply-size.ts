/**
 * Measures the response to a write before it runs, by the rules of src/core/features/etcd/reply-size.ts.
 * The count of a range can differ by a few bytes, so scenarios must not aim at the exact limit.
 */
import { encodeMessage } from '../../../../src/core/protocol/grpc/objects.ts';
import { type EtcdHistory, isIn, type Range, text } from './history.ts';
import { type Decided, type Operation, operationsOf, rangeAt } from './reads.ts';

const BYTES_MAX = 8 * 1024 * 1024;

const sum = (numbers: readonly number[]): number => numbers.reduce((all, it) => all + it, 0);

const partsOf = (step: Operation | Decided): number =>
  'steps' in step ? 1 + sum(step.steps.map(partsOf)) : 1;

const changedBy = ({ requestPut: put, requestDeleteRange }: Operation): Range | null =>
  put === null ? requestDeleteRange : { key: put.key, rangeEnd: new Uint8Array(0) };

export function isTooLarge(history: EtcdHistory, decided: Decided): boolean {
  const sizes = operationsOf(decided).map((it, at, all) =>
    bytesOf(history, it, (it.requestRange?.revision ?? 0) > 0 ? [] : all.slice(0, at)),
  );
  return 64 * partsOf(decided) + sum(sizes) > BYTES_MAX;
}

function bytesOf(
  history: EtcdHistory,
  operation: Operation,
  earlier: readonly Operation[],
): number {
  const { requestRange: read, requestPut, requestDeleteRange } = operation;
  if (read === null ? !(requestPut ?? requestDeleteRange)?.prevKv : read.countOnly) return 0;
  const range = read ?? changedBy(operation)!;
  const changed = earlier.flatMap((it) => changedBy(it) ?? []);
  const at = (revision: number) =>
    history.at(revision, range).filter(({ key }) => !changed.some((it) => isIn(text(key), it)));
  const putBytes = earlier.map((it) => {
    const put = it.requestPut;
    if (put === null || !isIn(text(put.key), range)) return 0;
    const { value } = put.ignoreValue ? history.at(history.revision, changedBy(it)!)[0]! : put;
    return 2 * put.key.length + value.length + 384;
  });
  const unchangedBytes =
    read === null
      ? sum(at(history.revision).map((kv) => 5 + encodeMessage('KeyValue', kv).length))
      : encodeMessage('RangeResponse', rangeAt({ at }, history.revision, read)).length;
  return sum(putBytes) + unchangedBytes;
}
