/**
 * Judges the replies to calls of etcd's API by the reference, which has applied the committed log.
 *
 * 1. A write's reply is the result of one of its runs in the log since it was sent, and no other
 *    reply's. No request runs more often than it was sent.
 * 2. A read gives the state at the revision in its header. That is at least what was committed when
 *    it was sent. Together, these make the history linearizable.
 * 3. A stale read is at least as new as the writes that its connection was told of.
 *
 * The reference gives each change the next revision, so these also show that revisions are dense.
 */
import { concatBytes } from '../../src/base/bytes.ts';
import { checkRequest, isSerializable, isWrite } from '../../src/core/etcd/checks.ts';
import { APPLY_ERRORS } from '../../src/core/etcd/command.ts';
import { ETCD_ERROR, type EtcdError, GRPC } from '../../src/core/etcd/errors.ts';
import { KIND } from '../../src/core/etcd/requests.ts';
import { TOO_MANY_COPIES } from '../../src/core/features/etcd/public.ts';
import type { Message } from '../../src/core/protocol/grpc/messages.ts';
import { decodeMessage, encodeMessage } from '../../src/core/protocol/grpc/objects.ts';
import { STATUS } from '../../src/core/types.ts';
import { violate } from './online/violate.ts';
import type { Answer } from './reference/answer.ts';
import { text } from './reference/etcd/history.ts';
import { decide, operationsOf, rangeAt, txnAt } from './reference/etcd/reads.ts';
import { canonical, RESPONSES, type ReferenceEtcd } from './reference/etcd/store.ts';

export interface EtcdRequest {
  readonly kind: number;
  readonly message: Uint8Array;
}

export interface SentRequest extends EtcdRequest {
  /** Why it must be refused, or null. */
  readonly fault: EtcdError | null;
  readonly isWrite: boolean;
  /** The writes that the reference had applied. */
  readonly applied: number;
  /** The lowest revision that it may read, and the compaction that it must respect. */
  readonly floor: number;
  readonly compacted: number;
}

const commandOf = ({ kind, message }: EtcdRequest): string =>
  text(concatBytes([Uint8Array.of(kind), message]));

/** After these, a request may have run or not. Any request may get them. */
const isUnserved = ({ code }: EtcdError): boolean =>
  code === GRPC.UNAVAILABLE || code === GRPC.RESOURCE_EXHAUSTED;

export class EtcdReplies {
  readonly #reference: ReferenceEtcd;
  /** How often each command was sent, minus how often it has run. */
  readonly #unused = new Map<string, number>();
  #counted = 0;
  readonly #answered = new Set<number>();

  readonly #mayCompact: () => boolean;

  /** `mayCompact` says whether a leader may have compacted by itself, as it does when its memory is small. */
  constructor(reference: ReferenceEtcd, mayCompact = () => false) {
    this.#mayCompact = mayCompact;
    this.#reference = reference;
  }

  /** `written`: the newest revision in a reply to a write on its connection. */
  sent(drawn: EtcdRequest, written: number): SentRequest {
    const { applied, history, compacted } = this.#reference;
    const request = checkRequest(drawn.kind, drawn.message);
    const isFaulty = 'code' in request;
    const isStale = !isFaulty && isSerializable(request);
    const command = commandOf(drawn);
    this.#countRuns();
    this.#unused.set(command, (this.#unused.get(command) ?? 0) + 1);
    return {
      ...drawn,
      fault: isFaulty ? request : null,
      isWrite: !isFaulty && isWrite(request),
      applied: applied.length,
      floor: isStale ? written : history.revision,
      compacted: isStale ? 0 : compacted,
    };
  }

  /** Returns the revision in its header. */
  succeeded(sent: SentRequest, bytes: Uint8Array): number {
    const name = RESPONSES[sent.kind]!;
    const { revision } = decodeMessage('CompactionResponse', bytes)!.header!;
    const response = canonical(name, bytes);
    if (sent.fault !== null)
      violate('linearizable', `a request passes despite "${sent.fault.text}"`);
    if (sent.isWrite) {
      this.#claim(
        sent,
        (it) => it.revision === revision && it.value === response && it.name === name,
      );
    } else if (revision < sent.floor || revision > this.#reference.history.revision) {
      violate(
        'linearizable',
        `a read at revision ${revision} was sent after revision ${sent.floor}`,
      );
    } else if (sent.kind <= KIND.TXN && response !== this.#expected(sent, revision)) {
      violate('linearizable', `a read differs from the state at revision ${revision}`);
    }
    return revision;
  }

  failed(sent: SentRequest, error: EtcdError): void {
    if (isUnserved(error) || error.text === sent.fault?.text) return;
    if (sent.isWrite) {
      const value = String.fromCharCode(APPLY_ERRORS.findIndex((it) => it.text === error.text));
      this.#claim(sent, (it) => it.status === STATUS.ETCD_ERROR && it.value === value);
    } else if (!this.#mayFail(sent, error)) violate('linearizable', `a read gets "${error.text}"`);
  }

  /** Rule 1. */
  #claim(sent: SentRequest, fits: (result: Answer) => boolean): void {
    const { applied } = this.#reference;
    const command = commandOf(sent);
    for (let at = sent.applied; at < applied.length; at++) {
      const run = applied[at]!;
      if (this.#answered.has(at) || run.command !== command || !fits(run.result)) continue;
      this.#answered.add(at);
      return;
    }
    violate('linearizable', `the log has no write of kind ${sent.kind} with the client's result`);
  }

  #countRuns(): void {
    const { applied } = this.#reference;
    for (; this.#counted < applied.length; this.#counted++) {
      const { command } = applied[this.#counted]!;
      const left = this.#unused.get(command) ?? 0;
      if (left === 0 && command.charCodeAt(0) === KIND.COMPACT && this.#mayCompact()) continue;
      if (left === 0) violate('linearizable', 'a write has run more often than it was sent');
      this.#unused.set(command, left - 1);
    }
  }

  #rangesOf({ kind, message }: SentRequest, revision: number): Message<'RangeRequest'>[] {
    if (kind !== KIND.TXN)
      return kind === KIND.RANGE ? [decodeMessage('RangeRequest', message)!] : [];
    const decided = decide(
      this.#reference.history,
      revision,
      decodeMessage('TxnRequest', message)!,
    );
    return operationsOf(decided).map(({ requestRange }) => requestRange!);
  }

  #expected(sent: SentRequest, revision: number): string {
    const { history } = this.#reference;
    const ranges = this.#rangesOf(sent, revision);
    const oldest = Math.min(sent.compacted, sent.floor);
    for (const { revision: named } of ranges) {
      if (named > revision || (named > 0 && named < oldest)) return `revision ${named} is refused`;
    }
    if (sent.kind === KIND.RANGE)
      return text(encodeMessage('RangeResponse', rangeAt(history, revision, ranges[0]!)));
    const txn = decodeMessage('TxnRequest', sent.message)!;
    return text(encodeMessage('TxnResponse', txnAt(history, revision, txn)));
  }

  /** Whether some state that it may have read refuses it so. */
  #mayFail(sent: SentRequest, { text: words }: EtcdError): boolean {
    const { history, compacted } = this.#reference;
    for (let revision = history.revision; revision >= sent.floor; revision--) {
      for (const { revision: named } of this.#rangesOf(sent, revision)) {
        if (words === ETCD_ERROR.FUTURE_REVISION.text && named > revision) return true;
        const isCompacted = [ETCD_ERROR.COMPACTED.text, TOO_MANY_COPIES.text].includes(words);
        if (isCompacted && (named || revision) < compacted) return true;
      }
    }
    return false;
  }
}
