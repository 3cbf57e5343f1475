/** The nodes that a caller can ask, in the order in which it asks them. */
import { type Address, addressText } from './address.ts';
import { type Endpoint, endpointsOf } from './endpoints.ts';

/** A round ends even if every answer names a new member. */
const ADDRESSES_MAX = 1024;

export interface KnownNode extends Endpoint {
  /** False: only another node has named it. Behind NAT, its address may lead to a stranger. */
  readonly isGiven: boolean;
}

export class KnownNodes {
  readonly #given: readonly Address[];
  /** The members that nodes have named. They outlast a removal of all the given nodes. */
  #learned: readonly Address[] = [];
  #first: KnownNode | null = null;
  #last: KnownNode | null = null;

  constructor(given: readonly Address[]) {
    this.#given = given;
  }

  /** Replaces the learned members, also for a round that has begun. An empty list is ignored. */
  learn(members: readonly Address[]): void {
    if (members.length > 0) this.#learned = members;
  }

  askFirst(node: KnownNode): void {
    [this.#first, this.#last] = [node, null];
  }

  askLast(node: KnownNode): void {
    [this.#first, this.#last] = [null, node];
  }

  /** Yields each node once. A name is looked up only after the connection to it has failed. */
  async *round(): AsyncGenerator<KnownNode> {
    const [first, last] = [this.#first, this.#last];
    const taken = new Set([first, last].map((node) => node && addressText(node)));
    if (first !== null) yield first;
    for (const address of this.#addresses()) {
      for await (const endpoint of endpointsOf([address])) {
        if (taken.has(addressText(endpoint))) continue;
        taken.add(addressText(endpoint));
        yield { ...endpoint, isGiven: this.#given.includes(address) };
      }
    }
    if (last !== null) yield last;
  }

  /** The given addresses come first, because they may be the only ones that reach the nodes. */
  *#addresses(): Generator<Address> {
    for (const taken = new Set<string>(); taken.size < ADDRESSES_MAX;) {
      const next = [...this.#given, ...this.#learned].find((it) => !taken.has(addressText(it)));
      if (next === undefined) return;
      taken.add(addressText(next));
      yield next;
    }
  }
}
