/** What etcd answers to a Range, and how it decides a Txn, at any revision of the history. */
import type { Draft, Message } from '../../../../src/core/protocol/grpc/messages.ts';
import { type EtcdHistory, type KeyValue, text } from './history.ts';

export type Operation = Message<'RequestOp'>;

/** A Txn whose conditions are decided. */
export interface Decided {
  readonly succeeded: boolean;
  readonly steps: readonly (Operation | Decided)[];
}

const NONE = new Uint8Array(0);
const MISSING = {
  key: NONE,
  value: NONE,
  createRevision: 0,
  modRevision: 0,
  version: 0,
  lease: 0n,
};

const order = <Value>(left: Value, right: Value): number =>
  Number(left > right) - Number(left < right);

export function rangeAt(
  history: Pick<EtcdHistory, 'at'>,
  present: number,
  range: Message<'RangeRequest'>,
): Draft<'RangeResponse'> {
  const all = history.at(range.revision > 0 ? range.revision : present, range);
  if (range.countOnly) return { count: all.length };
  const sorted = (kv: KeyValue) =>
    [text(kv.key), kv.version, kv.createRevision, kv.modRevision, text(kv.value)][range.sortTarget];
  const kept = all
    .filter(
      ({ modRevision: it }) => it >= range.minModRevision && it <= (range.maxModRevision || it),
    )
    .filter(
      ({ createRevision: it }) =>
        it >= range.minCreateRevision && it <= (range.maxCreateRevision || it),
    )
    .sort((left, right) => (range.sortOrder === 2 ? -1 : 1) * order(sorted(left), sorted(right)));
  const kvs = range.limit > 0 ? kept.slice(0, range.limit) : kept;
  return {
    kvs: kvs.map((kv) => (range.keysOnly ? { ...kv, value: NONE } : kv)),
    more: kvs.length < kept.length,
    count: all.length,
  };
}

function holds(history: EtcdHistory, present: number, compare: Message<'Compare'>): boolean {
  const found = history.at(present, compare);
  if (found.length === 0 && compare.target === 3) return false;
  return (found.length === 0 ? [MISSING] : found).every((kv) => {
    const sign = [
      order(kv.version, compare.version ?? 0),
      order(kv.createRevision, compare.createRevision ?? 0),
      order(kv.modRevision, compare.modRevision ?? 0),
      order(text(kv.value), text(compare.value ?? NONE)),
      order(kv.lease, compare.lease ?? 0n),
    ][compare.target]!;
    return [sign === 0, sign > 0, sign < 0, sign !== 0][compare.result];
  });
}

export function decide(history: EtcdHistory, present: number, txn: Message<'TxnRequest'>): Decided {
  const succeeded = txn.compare.every((compare) => holds(history, present, compare));
  const steps = (succeeded ? txn.success : txn.failure).map((step) =>
    step.requestTxn === null ? step : decide(history, present, step.requestTxn),
  );
  return { succeeded, steps };
}

export const operationsOf = ({ steps }: Decided): Operation[] =>
  steps.flatMap((step) => ('steps' in step ? operationsOf(step) : [step]));

export function respond(
  { succeeded, steps }: Decided,
  run: (operation: Operation) => Draft<'ResponseOp'>,
): Draft<'TxnResponse'> {
  const responses = steps.map((step) =>
    'steps' in step ? { responseTxn: { ...respond(step, run), header: {} } } : run(step),
  );
  return { succeeded, responses };
}

/** The response to a Txn that does not write. */
export function txnAt(
  history: EtcdHistory,
  revision: number,
  txn: Message<'TxnRequest'>,
): Draft<'TxnResponse'> {
  return respond(decide(history, revision, txn), ({ requestRange }) => ({
    responseRange: { ...rangeAt(history, revision, requestRange!), header: { revision } },
  }));
}
