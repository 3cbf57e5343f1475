/**
 * Writes streamed replies to clients, as fast as those read them (ADR 0133).
 *
 * 1. A reply begins when all earlier ones of its connection are sent. Later replies and pushes wait for its end.
 * 2. It pauses while its client has a window of bytes unread. Many clients write a whole pipeline before they
 *    read. So the window grows to the limit of unsent bytes for one that neither reads nor can write on.
 * 3. If its source fails or stays silent, the client gets a refusal. After the first byte it can only be closed.
 */
import { getU32BE } from '../../base/bytes.ts';
import { type Millis, NEVER } from '../../base/units.ts';
import { RESULT_HEAD_BYTES } from '../../core/commands/result-reader.ts';
import type { Loss } from '../../core/engine/moments/keeper.ts';
import { TAG } from '../../core/protocol/resp/activity/activity.ts';
import type { ResultLane } from '../../core/results.ts';
import type { NetPort } from '../../ports/net.ts';
import type { ConnectionLimits } from '../config.ts';
import { type Connection, unsentLimit } from './connection.ts';
import type { Connections } from './connection-table.ts';
import { FramedString } from './framed-string.ts';
import type { ReplyCounter } from './reply-counter.ts';
import { SLOT } from './slots.ts';

/** Where the bytes of a streamed reply come from. */
export interface ReplySource {
  readonly state: 'open' | 'done' | Loss;
  /** The next bytes, possibly none. They are valid until the next call. Null: it must wait. */
  take(): Uint8Array | null;
  close(): void;
}

export interface Outlet {
  readonly connection: Connection;
  readonly slot: number;
  readonly source: ReplySource;
  /** When it last got something from its source or had no need to, and when its client last had room. */
  suppliedAt: number;
  readAt: number;
  /** Copies of what was pushed to the connection since the first byte, and their size. */
  readonly pushes: Uint8Array[];
  pushedBytes: number;
}

/** A turn writes `bytesMax` of all streamed replies. A source may be silent for `patienceMs`. */
export interface Pace {
  readonly now: Millis;
  readonly bytesMax: number;
  readonly patienceMs: number;
}

/** Not every wait ends with an event, so a waiting reply looks again after this time. */
export const POLL_MS = 10;
/** After this long without room, a client counts as not reading (rule 2). */
const STALL_MS = 200;
/** A slice counts as at least this share of the turn, because it may have waited for the disk. */
const SLICES_PER_TURN_MAX = 32;
const NONE = new Uint8Array(0);

const FAILURES = {
  outdated: { code: 'OVERLOADED', detail: 'too much was written while this reply waited' },
  lost: { code: 'UNAVAILABLE', detail: 'the replica that had this reply cannot go on with it' },
} as const;

export class Outlets {
  /** In the order of their turns. */
  readonly all = new Set<Outlet>();
  dueAt: number = NEVER;
  /** Returns the source that the handle in a result names. The node sets it. */
  open: (handle: Uint8Array) => ReplySource = null!;
  readonly #connections: Connections;
  readonly #nodeId: number;
  readonly #net: NetPort;
  readonly #limits: ConnectionLimits;
  readonly #counter: ReplyCounter;

  constructor(
    connections: Connections,
    { net, limits, nodeId }: { net: NetPort; limits: ConnectionLimits; nodeId: number },
    counter: ReplyCounter,
  ) {
    this.#connections = connections;
    this.#nodeId = nodeId;
    this.#net = net;
    this.#limits = limits;
    this.#counter = counter;
  }

  /** Takes a result with the status STREAMED. */
  complete(connection: Connection | null, slot: number, lane: ResultLane, row: number): void {
    const value = lane.value(row);
    const source = this.open(value.subarray(RESULT_HEAD_BYTES));
    if (connection?.slots.isOpen(slot) !== true) source.close();
    else if (connection.protocol.resp !== null) this.add(connection, slot, source, [value]);
    else {
      const { slots } = connection;
      const at = slots.at(slot);
      const fields = {
        seq: slots.seq[at]!,
        staleMs: slots.staleMs[at]!,
        revision: lane.revision[row]!,
      };
      this.add(connection, slot, new FramedString(source, this.#nodeId, fields), [value]);
    }
  }

  /** The open request will be answered from `source`. Each of `results` starts with its hits and misses. */
  add(connection: Connection, slot: number, source: ReplySource, results: readonly Uint8Array[]) {
    const { counts } = this.#connections.out.call.activity;
    for (const head of results) {
      counts.hits += getU32BE(head, 0);
      counts.misses += getU32BE(head, 4);
    }
    connection.slots.state[connection.slots.at(slot)] = SLOT.STREAMING;
    this.all.add({
      connection,
      slot,
      source,
      suppliedAt: NEVER,
      readAt: NEVER,
      pushes: [],
      pushedBytes: 0,
    });
    this.dueAt = 0;
  }

  /** Call it in every turn while there are any, before the flush. */
  write(pace: Pace): void {
    const { all } = this;
    let left = pace.bytesMax;
    for (const outlet of all) {
      while (left > 0 && all.has(outlet)) {
        const bytes = this.#advance(outlet, pace);
        if (bytes === null) break;
        left -= Math.max(bytes, pace.bytesMax / SLICES_PER_TURN_MAX);
      }
      if (left > 0) continue;
      if (all.delete(outlet)) all.add(outlet);
      break;
    }
    const hasWorked = left < pace.bytesMax;
    this.dueAt = all.size === 0 ? NEVER : pace.now + (hasWorked ? 0 : POLL_MS);
    // Otherwise one long reply would limit every other connection to one request at a time.
    const connections = new Set(all.values().map(({ connection }) => connection));
    this.#connections.intake.streamedWork = connections
      .values()
      .reduce((sum, it) => sum + it.openWork, 0);
  }

  /** Returns the number of bytes that it has sent. Null: it must wait. */
  #advance(outlet: Outlet, { now, patienceMs }: Pace): number | null {
    const { connection, slot, source } = outlet;
    const { slots } = connection;
    if (this.#connections.find(connection.id) !== connection) return this.#remove(outlet);
    if (source.state === 'outdated' || source.state === 'lost')
      return this.#fail(outlet, source.state);
    const isSilent = (slots.tag[slots.at(slot)]! & TAG.SILENT) !== 0;
    if (source.state === 'done' || isSilent) return this.#finish(outlet);
    const mayWrite = slot === slots.head && this.#hasRoom(outlet, now);
    const bytes = mayWrite ? source.take() : null;
    outlet.suppliedAt = mayWrite && bytes === null ? Math.min(now, outlet.suppliedAt) : NEVER;
    if (now - outlet.suppliedAt > patienceMs) return this.#fail(outlet, 'lost');
    if (bytes === null || bytes.length === 0) return bytes?.length ?? null;
    this.#begin(outlet);
    this.#connections.send(connection, this.#net.keepsBytes ? bytes.slice() : bytes);
    return bytes.length;
  }

  /** Rule 2. */
  #hasRoom(outlet: Outlet, now: Millis): boolean {
    const { connection } = outlet;
    const unsent = this.#net.unsentBytes(connection.id);
    // The replies behind it may be what fills the node, and only its end frees them.
    const holdsUpOthers = unsent === 0 && connection.slots.keptBytes > 0;
    if (!holdsUpOthers && this.#connections.flow.mustWait(connection)) return false;
    if (unsent < this.#limits.unsentBytesMax / 4) {
      outlet.readAt = now;
      return true;
    }
    outlet.readAt = Math.min(outlet.readAt, now);
    const isStuck = connection.isPaused && now - outlet.readAt >= STALL_MS;
    return isStuck && unsent < unsentLimit(connection, this.#limits);
  }

  /** The command's time ends with its first byte, because the rest depends on the client. */
  #begin(outlet: Outlet): void {
    const { connection, slot } = outlet;
    if (connection.outlet === outlet) return;
    connection.outlet = outlet;
    this.#counter.count(connection, connection.slots.at(slot), null);
  }

  #finish(outlet: Outlet): number {
    const { connection, slot } = outlet;
    if (connection.outlet === outlet) connection.outlet = null;
    else this.#counter.count(connection, connection.slots.at(slot), null);
    for (const bytes of outlet.pushes) this.#connections.send(connection, bytes);
    connection.slots.dropParts(slot);
    connection.slots.setKept(slot, NONE);
    this.#connections.markDirty(connection);
    return this.#remove(outlet);
  }

  /** Rule 3. */
  #fail(outlet: Outlet, loss: Loss): number {
    const { connection, slot } = outlet;
    if (connection.outlet === outlet) this.#connections.abort(connection.id, `reply-${loss}`);
    else {
      connection.slots.setFailure(slot, FAILURES[loss]);
      this.#connections.markDirty(connection);
    }
    return this.#remove(outlet);
  }

  #remove(outlet: Outlet): number {
    outlet.source.close();
    this.all.delete(outlet);
    return 0;
  }
}
