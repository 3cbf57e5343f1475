/**
 * Feeds requests and replies to the client oracle, for the keys whose values identify their writer.
 *
 * The oracle checks every reply. Unlike a linearizability checker, it sees the order of requests in
 * a connection's pipeline.
 */

import type { StoreCall } from '../../check/linearizable/store.ts';
import { NOT_FOUND, OK } from '../../check/linearizable/store.ts';
import { ABSENT_SERIAL, ClientOracle } from '../../check/oracle.ts';

/** A dot. */
const PADDING = 0x2e;

/** What the oracle needs again when the reply arrives. */
export interface OracleCall {
  readonly key: number;
  readonly connection: number;
  /** The write's serial; 0 for a read. */
  readonly serial: number;
  readonly floor: number;
  /** For a read, the number of writes called before it. */
  readonly writesBefore: number;
}

export class OracleFeed {
  readonly #oracle = new ClientOracle();
  readonly #keys = new Map<string, number>();
  /** Values without their padding, and the serials of the writes that made them. */
  readonly #serials = new Map<string, number>();

  /** Null: the oracle does not track this key or call. */
  called(key: string, call: StoreCall, connection: number, at: number): OracleCall | null {
    if (!key.startsWith('k')) return null;
    const number = this.#numberOf(key);
    if (call.name === 'get') {
      const { writeCount: writesBefore } = this.#oracle;
      return { key: number, connection, serial: 0, floor: this.#oracle.read(number), writesBefore };
    }
    if (call.name !== 'put' && call.name !== 'swap' && call.name !== 'delete') return null;
    const kind = call.name === 'delete' ? 'remove' : 'put';
    const serial = this.#oracle.write({ key: number, connection, at, kind });
    if (call.name !== 'delete') this.#serials.set(unpadded(call.value), serial);
    return { key: number, connection, serial, floor: 0, writesBefore: 0 };
  }

  answered(oracleCall: OracleCall, call: StoreCall, result: string | null, at: number): void {
    const { key, connection, serial, floor, writesBefore } = oracleCall;
    if (call.name === 'get') {
      const shown = result === null ? ABSENT_SERIAL : (this.#serials.get(unpadded(result)) ?? -1);
      this.#oracle.answered({ key, connection, shown, floor, writesBefore, at });
    } else if (result === OK) this.#oracle.acknowledged(serial, at);
    else if (call.name === 'delete' && result === NOT_FOUND) this.#oracle.refused(serial);
    else if (call.name === 'swap') this.#oracle.refused(serial);
  }

  refused({ serial }: OracleCall): void {
    if (serial > 0) this.#oracle.refused(serial);
  }

  #numberOf(key: string): number {
    const known = this.#keys.get(key);
    if (known !== undefined) return known;
    this.#keys.set(key, this.#keys.size + 1);
    return this.#keys.size;
  }
}

function unpadded(value: string): string {
  let end = value.length;
  while (end > 0 && value.charCodeAt(end - 1) === PADDING) end--;
  return value.slice(0, end);
}
