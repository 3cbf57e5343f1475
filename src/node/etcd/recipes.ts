/**
 * Runs a call that takes several steps: requests, and waits for a change. Its recipe is a generator
 * that yields each step, and gets the step's response. An error ends the call.
 */
import { concatBytes } from '../../base/bytes.ts';
import type { User } from '../../core/access/users.ts';
import { ETCD_ERROR, type EtcdError } from '../../core/etcd/errors.ts';
import { type KeyRange, KIND } from '../../core/etcd/requests.ts';
import { type Call, type CallEvent, OK } from '../../core/protocol/grpc/call.ts';
import type { Draft, Message } from '../../core/protocol/grpc/messages.ts';
import { decodeMessage, encodeMessage } from '../../core/protocol/grpc/objects.ts';
import { refuseAtLimit } from './limits.ts';
import { endStream, openStream, send } from './replies.ts';
import { submit } from './requests.ts';
import {
  type Caller,
  type Done,
  type EtcdNode,
  type Outcome,
  type Response,
  type Stream,
  spaceOf,
} from './state.ts';
import { WATCHER_BYTES_MAX } from './watch-streams.ts';
import { type Outlet, Watcher } from './watchers.ts';

export type Steps<Result> = Generator<(done: Done) => void, Result, Response>;
/** A recipe returns the call's last response, or its error. */
export type Recipe = (run: Run, message: Uint8Array) => Steps<Outcome>;
export type Decided = Message<'TxnResponse'> & { readonly revision: number };

export class Run implements Stream, Outlet {
  readonly call: Call;
  readonly user: User;
  readonly isWritable = true;
  behind = 0;
  readonly stalled = new Set<Watcher>();
  /** What to do if a step fails, or the client gives up. */
  undo: Draft<'TxnRequest'> | null = null;
  readonly #node: EtcdNode;
  readonly #steps: Steps<Outcome>;
  readonly #requestBytes: number;
  #watcher: Watcher | null = null;
  /** Ends the wait for the watcher, or for the client to read. It is null while a request is open instead. */
  #wake: Done | null = null;
  #state: 'running' | 'cancelled' | 'ended' = 'running';

  constructor(node: EtcdNode, { call, user }: Caller, recipe: Recipe, message: Uint8Array) {
    this.#node = node;
    this.call = call;
    this.user = user;
    this.#requestBytes = message.length;
    this.#steps = recipe(this, new Uint8Array(message));
  }

  start(): void {
    openStream(this.#node, this, this.#requestBytes);
    this.#next({ revision: 0, parts: [] });
  }

  readonly #next: Done = (outcome) => {
    if (this.#state === 'ended') return;
    if ('code' in outcome) {
      this.#giveUp(outcome);
      return;
    }
    // A cancelled recipe gets the response too, because its undo may depend on it.
    const { done, value } = this.#steps.next(outcome);
    if (this.#state === 'cancelled') this.#giveUp(ETCD_ERROR.STOPPED);
    else if (done !== true) value(this.#next);
    else {
      if ('parts' in value) this.#send(value);
      endStream(this.#node, this, 'code' in value ? value : OK);
    }
  };

  /** The call ends only after the undo, which must not hit the client's next attempt. */
  #giveUp(error: EtcdError): void {
    const end = (): void => endStream(this.#node, this, error);
    this.#state = 'ended';
    if (this.undo === null) end();
    else submit(this.#node, this, txnOf(this.undo), end);
  }

  *txn(request: Draft<'TxnRequest'>): Steps<Decided> {
    const { revision, parts } = yield (done) => submit(this.#node, this, txnOf(request), done);
    return { ...decodeMessage('TxnResponse', concatBytes(parts))!, revision };
  }

  *grant(ttl: number): Steps<bigint> {
    const request = {
      kind: KIND.LEASE_GRANT,
      message: encodeMessage('LeaseGrantRequest', { ttl }),
    };
    const { parts } = yield (done) => submit(this.#node, this, request, done);
    return decodeMessage('LeaseGrantResponse', concatBytes(parts))!.id;
  }

  /** Returns the revision of the range's first change after `revision`, or 0 if a compaction hides it. */
  *change({ key, end }: KeyRange, revision: number, wantsPuts: boolean): Steps<number> {
    const { watchers } = this.#node.etcd;
    const kinds = { wantsPuts, wantsDeletes: true, previousAfter: Number.POSITIVE_INFINITY };
    const response = yield (done) => {
      if (watchers.bytes >= WATCHER_BYTES_MAX) {
        return done(refuseAtLimit(this.#node, this.call, 'etcd-watchers'));
      }
      this.#wake = done;
      this.#watcher = new Watcher(this, { id: 0n, key, end, start: revision + 1, ...kinds });
      watchers.add(this.#watcher, spaceOf(this.#node));
    };
    return response.revision;
  }

  /** Sends a response that is not the last, and waits while the client does not read. */
  *tell(response: Response): Steps<void> {
    this.#send(response);
    if (this.call.isWritable) return;
    yield (done) => {
      this.#wake = done;
    };
  }

  #send({ revision, parts }: Response): void {
    send(this.call, this.#node.etcd.replies.begin(this.#node, revision), parts);
  }

  #endWait(revision: number): void {
    const wake = this.#wake;
    if (this.#watcher !== null) this.#node.etcd.watchers.remove(this.#watcher);
    this.#watcher = null;
    this.#wake = null;
    wake?.({ revision, parts: [] });
  }

  deliver({ first }: Watcher): void {
    this.#endWait(first);
  }

  compacted(): void {
    this.#endWait(0);
  }

  take({ kind }: CallEvent): void {
    if (kind === 'writable' && this.#watcher === null) this.#endWait(0);
  }

  /** If the node has ended the call, nothing is undone: its client tries again, with the same key. */
  close(isCancelled: boolean): void {
    if (this.#state === 'running') this.#state = isCancelled ? 'cancelled' : 'ended';
    this.#endWait(0);
  }
}

const txnOf = (request: Draft<'TxnRequest'>) => ({
  kind: KIND.TXN,
  message: encodeMessage('TxnRequest', request),
});
