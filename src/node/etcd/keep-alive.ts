/** LeaseKeepAlive: each request of the stream is a write, and the responses keep their order. */

import type { User } from '../../core/access/users.ts';
import { KIND } from '../../core/etcd/requests.ts';
import { type Call, type CallEvent, OK } from '../../core/protocol/grpc/call.ts';
import { endStream, send } from './replies.ts';
import { submit } from './requests.ts';
import type { Caller, EtcdNode, Outcome, Stream } from './state.ts';

export class KeepAlive implements Stream {
  readonly call: Call;
  readonly user: User;
  readonly #node: EtcdNode;
  /** The numbers of requests and of responses so far. */
  #requests = 0;
  #responses = 0;
  /** The outcomes that wait for earlier ones, by the number of their request. */
  readonly #outcomes = new Map<number, Outcome>();
  #isHalfClosed = false;

  constructor(node: EtcdNode, { call, user }: Caller) {
    this.#node = node;
    this.call = call;
    this.user = user;
  }

  take({ kind, bytes: message }: CallEvent): void {
    if (kind === 'message') {
      const number = this.#requests++;
      submit(this.#node, this, { kind: KIND.LEASE_RENEW, message }, (outcome) => {
        this.#outcomes.set(number, outcome);
        this.#respond();
      });
    } else if (kind === 'half-close') {
      this.#isHalfClosed = true;
      this.#respond();
    }
  }

  #respond(): void {
    const node = this.#node;
    while (this.#outcomes.has(this.#responses)) {
      const outcome = this.#outcomes.get(this.#responses)!;
      this.#outcomes.delete(this.#responses++);
      if ('code' in outcome) endStream(node, this, outcome);
      else send(this.call, node.etcd.replies.begin(node, outcome.revision), outcome.parts);
    }
    if (this.#isHalfClosed && this.#responses === this.#requests) endStream(node, this, OK);
  }

  close(): void {}
}
