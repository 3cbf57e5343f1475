/** Asks a group's leader for the events of some keys, one page at a time. backfill.ts answers. */

import { encodeFields, FieldReader } from '../../core/body-fields.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import type { WatchRequest } from '../../core/protocol/resp/watching.ts';
import { send } from '../feeds/pull.ts';
import { FEED_TYPE } from '../feeds/report.ts';
import { leaderOf } from '../route.ts';
import type { WatchView } from './view.ts';

const REPEAT_HEARTBEATS = 4;
export const OUTCOME = { MORE: 0, INSIDE_REVISION: 1, DONE: 2, COMPACTED: 3 } as const;

export interface Page {
  readonly outcome: number;
  /** The number of events, the revision of the last, and their bytes in RESP3. */
  readonly count: number;
  readonly revision: number;
  readonly bytes: Uint8Array;
}

export class Pages {
  readonly id: number;
  readonly group: number;
  /** The pages end with this revision, after which this node's history begins. */
  readonly through: number;
  isInsideRevision = false;
  /** Where the last page ended: the process, and the position in its history. */
  #source = 0;
  #position = 0;
  /** The number of the open question. */
  #number = 0;
  #askAt = 0;
  #heardAt: number;
  #answer: Uint8Array | null = null;

  constructor({ watch, now }: WatchView, { id, group }: { id: number; group: number }) {
    this.id = id;
    this.group = group;
    this.through = watch.history.floors[group]!;
    this.#heardAt = now;
  }

  /** Sends the open question, if it is due. Returns false if this node has become the leader. */
  ask(node: WatchView, keys: Omit<WatchRequest, 'id' | 'after'>, after: number): boolean {
    const { now, config } = node;
    const { group } = this;
    const leader = leaderOf(node, node.routes[group]!);
    if (leader === null || now < this.#askAt) return true;
    if (leader.id === config.id) return false;
    const { database, isPrefix, hasValues, name } = keys;
    const range = [after, this.through, this.#source, this.#position];
    const scope = [database, Number(isPrefix), Number(hasValues), latin1Bytes(name)];
    const body = encodeFields([node.nonce, this.id, this.#number, ...range, ...scope]);
    send(node, leader, { type: FEED_TYPE.ASK_EVENTS, group }, [body]);
    this.#askAt = now + REPEAT_HEARTBEATS * config.heartbeatMs;
    return true;
  }

  receive(number: number, answer: Uint8Array): void {
    if (number === this.#number) this.#answer = new Uint8Array(answer);
  }

  /** Returns the next page, or why there will be none. Null: it has not come yet. */
  take({ now, config }: WatchView): Page | 'COMPACTED' | 'UNAVAILABLE' | null {
    if (this.#answer === null) {
      return now - this.#heardAt >= config.requestTimeoutMs ? 'UNAVAILABLE' : null;
    }
    const reader = new FieldReader(this.#answer);
    const [outcome, source, position] = [reader.number(), reader.number(), reader.number()];
    const [count, revision, bytes] = [reader.number(), reader.number(), reader.bytes()];
    if (outcome === OUTCOME.COMPACTED) return 'COMPACTED';
    if (!reader.isValid || (this.isInsideRevision && source !== this.#source)) return 'UNAVAILABLE';
    this.isInsideRevision = outcome === OUTCOME.INSIDE_REVISION;
    this.#source = source;
    this.#position = position;
    this.#answer = null;
    this.#askAt = 0;
    this.#number++;
    this.#heardAt = now;
    return { outcome, count, revision, bytes };
  }
}
