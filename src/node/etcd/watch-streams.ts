/**
 * A call of Watch: its requests, and the responses of its watchers.
 *
 * 1. A request is answered when it arrives. So `created` precedes the events, in the order of requests.
 * 2. A start before the compaction is created first, and cancelled when its turn comes.
 * 3. The stream goes on after its client has closed its half.
 */
import { compareBytes } from '../../base/bytes.ts';
import { ACCESS } from '../../core/access/rights.ts';
import type { User } from '../../core/access/users.ts';
import { ETCD_KEY_BYTES_MAX, REQUEST_BYTES_MAX } from '../../core/etcd/checks.ts';
import { ETCD_ERROR } from '../../core/etcd/errors.ts';
import { hasNoEnd, type KeyRange } from '../../core/etcd/requests.ts';
import type { Call, CallEvent } from '../../core/protocol/grpc/call.ts';
import { type Draft, ENUMERATIONS, type Message } from '../../core/protocol/grpc/messages.ts';
import { decodeMessage, encodeMessage } from '../../core/protocol/grpc/objects.ts';
import { refuseAtLimit } from './limits.ts';
import { deny } from './logins.ts';
import { endStream, send } from './replies.ts';
import { allowsRange } from './rights.ts';
import { type Caller, type EtcdNode, type Stream, spaceOf } from './state.ts';
import { type Outlet, RESPONSE_BYTES_MAX, Watcher } from './watchers.ts';

/** The id of a response for the whole stream, or for a watcher that was not created. */
export const NO_WATCH = -1n;
/** The memory of a node's watchers. It holds over 100,000 with short keys. */
export const WATCHER_BYTES_MAX = 64 * 1024 * 1024;
const FIRST_KEY = Uint8Array.of(0);
const NO_PUT = ENUMERATIONS.FilterType.indexOf('NOPUT');
const NO_DELETE = ENUMERATIONS.FilterType.indexOf('NODELETE');
const FIELD = { WATCH_ID: 2, FRAGMENT: 7 } as const;

export interface Watch {
  readonly watcher: Watcher;
  readonly allowsFragments: boolean;
  readonly wantsProgress: boolean;
  /** The start revision that the client has named, or 0 if it has named none. */
  readonly namedStart: number;
  /** Whether the watch has had no event since the last periodic progress. */
  isQuiet: boolean;
}

export class WatchStream implements Stream, Outlet {
  readonly call: Call;
  readonly user: User;
  readonly watches = new Map<bigint, Watch>();
  behind = 0;
  readonly stalled = new Set<Watcher>();
  /** Progress that the client has asked for must be at this revision or later. */
  askedRevision = 0;
  /** The watches whose named start the front may not have passed yet. */
  readonly early = new Set<Watch>();
  readonly #node: EtcdNode;
  #nextId = 0n;

  constructor(node: EtcdNode, { call, user }: Caller) {
    this.#node = node;
    this.call = call;
    this.user = user;
  }

  get isWritable(): boolean {
    return this.call.isWritable;
  }

  take({ kind, bytes }: CallEvent): void {
    const node = this.#node;
    if (kind === 'writable') node.etcd.watchers.resume(this);
    if (kind !== 'message') return;
    const request = decodeMessage('WatchRequest', bytes);
    if (request === null) endStream(node, this, ETCD_ERROR.MALFORMED);
    else if (request.createRequest !== null) this.#create(request.createRequest);
    else if (request.cancelRequest !== null) this.#cancel(request.cancelRequest.watchId, {});
    else if (request.progressRequest !== null) {
      const { asking } = node.etcd.progress;
      // A later request must not put off an earlier one.
      if (!asking.has(this)) this.askedRevision = spaceOf(node).revision;
      asking.add(this);
    }
  }

  #create(request: Message<'WatchCreateRequest'>): void {
    const { startRevision: namedStart, filters } = request;
    const space = spaceOf(this.#node);
    const key = request.key.length === 0 ? FIRST_KEY : new Uint8Array(request.key);
    const range = { key, end: new Uint8Array(request.rangeEnd) };
    const cancelReason = this.#refusalOf(request, range);
    if (cancelReason !== null) {
      this.#respond({ watchId: NO_WATCH, created: true, canceled: true, cancelReason });
      return;
    }
    while (this.watches.has(this.#nextId)) this.#nextId++;
    const id = request.watchId === 0n ? this.#nextId++ : request.watchId;
    const watcher = new Watcher(this, {
      id,
      key,
      end: range.end,
      start: namedStart === 0 ? space.revision + 1 : namedStart,
      wantsPuts: !filters.includes(NO_PUT),
      wantsDeletes: !filters.includes(NO_DELETE),
      // What the compacted revision has replaced counts as gone (`PROGRAMS.trustsWatches`).
      previousAfter: request.prevKv ? space.compacted : Number.POSITIVE_INFINITY,
    });
    const { fragment: allowsFragments, progressNotify: wantsProgress } = request;
    const watch = { watcher, allowsFragments, wantsProgress, namedStart, isQuiet: true };
    this.watches.set(id, watch);
    if (namedStart > 0) this.early.add(watch);
    this.#node.etcd.watchers.add(watcher, space);
    this.#respond({ watchId: id, created: true });
  }

  /** Returns why the watch cannot be created, or null. Clients match these texts. */
  #refusalOf(request: Message<'WatchCreateRequest'>, range: KeyRange): string | null {
    const { key, end } = range;
    if (request.startRevision < 0) return ETCD_ERROR.COMPACTED.text;
    if (!allowsRange(this.user, ACCESS.READ, range)) {
      const { code, text } = deny(this.#node, this);
      const name = code === ETCD_ERROR.USER_EMPTY.code ? 'InvalidArgument' : 'PermissionDenied';
      return `rpc error: code = ${name} desc = ${text}`;
    }
    if (end.length > 0 && !hasNoEnd(range) && compareBytes(key, end) >= 0) {
      return 'mvcc: watcher range is empty';
    }
    if (request.watchId !== 0n && this.watches.has(request.watchId)) {
      return 'mvcc: duplicate watch ID provided on the WatchStream';
    }
    if (Math.max(key.length, end.length) > ETCD_KEY_BYTES_MAX) return ETCD_ERROR.KEY_TOO_LARGE.text;
    const isFull = this.#node.etcd.watchers.bytes >= WATCHER_BYTES_MAX;
    return isFull ? refuseAtLimit(this.#node, this.call, 'etcd-watchers').text : null;
  }

  #cancel(watchId: bigint, cause: Draft<'WatchResponse'>): void {
    const watch = this.watches.get(watchId);
    if (watch === undefined) return;
    this.watches.delete(watchId);
    this.early.delete(watch);
    this.#node.etcd.watchers.remove(watch.watcher);
    this.#respond({ ...cause, watchId, canceled: true });
  }

  #respond(fields: Draft<'WatchResponse'>): void {
    const node = this.#node;
    const writer = node.etcd.replies.begin(node, spaceOf(node).revision);
    send(this.call, writer, [encodeMessage('WatchResponse', fields)]);
  }

  /**
   * Sends a response, which is a progress notification if it has no events. The header never has a
   * later revision than `through`.
   */
  sendEvents(id: bigint, through: number, events: readonly Uint8Array[], isFragment = false): void {
    const writer = this.#node.etcd.replies.begin(this.#node, through);
    writer.bigint(FIELD.WATCH_ID, id);
    writer.bool(FIELD.FRAGMENT, isFragment);
    send(this.call, writer, events);
  }

  deliver({ options: { id }, batch, batchBytes }: Watcher, through: number): void {
    const watch = this.watches.get(id)!;
    watch.isQuiet = false;
    if (batchBytes > RESPONSE_BYTES_MAX) {
      this.#cancel(id, { cancelReason: ETCD_ERROR.REPLY_TOO_LARGE.text });
      return;
    }
    let from = 0;
    for (let at = 0, bytes = 0; watch.allowsFragments && at < batch.length; at++) {
      bytes += batch[at]!.length;
      if (bytes <= REQUEST_BYTES_MAX || at === from) continue;
      this.sendEvents(id, through, batch.slice(from, at), true);
      from = at;
      bytes = batch[at]!.length;
    }
    this.sendEvents(id, through, from === 0 ? batch : batch.slice(from));
  }

  compacted({ options }: Watcher, compactRevision: number): void {
    this.#cancel(options.id, { compactRevision });
  }

  close(): void {
    const { watchers, progress } = this.#node.etcd;
    for (const { watcher } of this.watches.values()) watchers.remove(watcher);
    this.watches.clear();
    progress.asking.delete(this);
  }
}
