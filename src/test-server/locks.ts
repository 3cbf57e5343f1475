/** Knows which connection holds which lock, and takes one away. dialects/ knows how locks are taken. */
import { concatBytes, equalBytes } from '../base/bytes.ts';
import { encodeCommands, RespReader, textOf } from '../core/protocol/resp/client.ts';
import type { Lock } from './dialects/dialect.ts';
import type { Nodes } from './nodes.ts';
import type { Relay } from './relay.ts';

interface HeldLock {
  readonly key: Uint8Array;
  readonly database: number;
}

export class Locks {
  readonly #nodes: Nodes;
  /** The latest lock of each relay. It may have ended since. */
  readonly #held = new Map<Relay, HeldLock>();

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
  }

  /**
   * Call it before the command runs, and its result afterwards. The answers of lock scripts have no
   * common form, so the relay counts as the holder if the key is new.
   */
  attempt(relay: Relay, { key, database }: Lock): () => void {
    const lock = { key, database: database ?? relay.atNode?.protocol.resp?.database ?? 0 };
    if (this.#exists(lock)) return () => {};
    return () => {
      if (!this.#exists(lock)) return;
      for (const [holder, known] of this.#held) {
        const isSame = known.database === lock.database && equalBytes(known.key, key);
        if (isSame || holder.isClosed) this.#held.delete(holder);
      }
      this.#held.set(relay, lock);
    };
  }

  /** A key without a time to live is no lock that could expire. */
  isHolder(relay: Relay): boolean {
    return this.#held.has(relay) && Number(this.#ask(relay, 'PTTL')) > 0;
  }

  /** Removes the holder's lock, and returns its key. */
  expire(relay: Relay): Uint8Array {
    const { key } = this.#held.get(relay)!;
    this.#ask(relay, 'DEL');
    this.#held.delete(relay);
    return key;
  }

  #exists({ key, database }: HeldLock): boolean {
    const tables = this.#nodes.leading().flatMap(({ store }) => store.tables);
    return tables.some((table) => table.database === database && table.locate(key, 0, key.length));
  }

  /** On a connection of its own, as the relay's user. Null: there was no answer at once. */
  #ask(relay: Relay, command: string): string | null {
    const nodes = this.#nodes;
    const node = nodes.leader();
    if (node === null) return null;
    const { key, database } = this.#held.get(relay)!;
    const output: Uint8Array[] = [];
    const received = (bytes: Uint8Array): void => void output.push(bytes);
    const caller = {
      address: '127.0.0.1:0',
      user: relay.atNode?.protocol.login.user?.name ?? null,
    };
    const { wire } = nodes.connect(node, { connected() {}, received, closed() {} }, caller);
    const select = ['SELECT', `${database}`];
    wire.send(encodeCommands([select, [command, key]]));
    nodes.settle();
    wire.close(true);
    nodes.settle();
    const reply = new RespReader().receive(concatBytes(output))[1];
    return reply === undefined ? null : textOf(reply);
  }
}
