/**
 * With several groups, this node's history of a group may begin after a watcher's cursor: it follows
 * a group that it does not hold only while it has a watcher. The leader then supplies the events
 * between the two, a batch at a time. Afterwards the watcher starts like any other.
 */

import { WORK } from '../../core/budget.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { RespWriter } from '../../core/commands/writer.ts';
import { encodeFields, FieldReader } from '../../core/forward/fields.ts';
import type { PeerFrameView } from '../../core/protocol/peer-frame.ts';
import type { Member } from '../../core/types.ts';
import { send } from '../feeds/pull.ts';
import { FEED_TYPE, NOTHING } from '../feeds/report.ts';
import { leaderOf, type Route } from '../route.ts';
import { checkRights } from './delivery.ts';
import { Interest } from './interest.ts';
import { endCompacted, endWatcher, pushEvents } from './pushes.ts';
import type { WatchNode } from './state.ts';
import { ownRevisions, type Watcher } from './watcher.ts';

/** Each costs the leader up to an eighth of a turn. */
const OPEN_MAX = 8;
const REPEAT_HEARTBEATS = 4;
const OUTCOME = { MORE: 0, INSIDE_REVISION: 1, DONE: 2, COMPACTED: 3 } as const;

interface Fetch {
  readonly watcher: Watcher;
  readonly id: number;
  readonly group: number;
  /** It wants the events through this revision. */
  readonly through: number;
  /** Where the last batch ended: the process, and the position in its history. */
  source: number;
  position: number;
  isInsideRevision: boolean;
  /** The number of the open question. */
  page: number;
  askAt: number;
  heardAt: number;
  answer: Uint8Array | null;
}

export class Backfills {
  readonly #queued = new Set<Watcher>();
  readonly #open = new Map<number, Fetch>();
  #nextId = 1;

  get isBusy(): boolean {
    return this.#queued.size + this.#open.size > 0;
  }

  add(watcher: Watcher): void {
    watcher.isBackfilled = true;
    this.#queued.add(watcher);
  }

  receive({ nonce }: WatchNode, body: Uint8Array): void {
    const reader = new FieldReader(body);
    const fetch = reader.number() === nonce ? this.#open.get(reader.number()) : undefined;
    if (fetch?.page === reader.number()) fetch.answer = new Uint8Array(body.subarray(reader.at));
  }

  /** `start` takes a watcher that needs nothing more. */
  step(node: WatchNode, start: (watcher: Watcher) => void): void {
    for (const fetch of this.#open.values()) {
      checkRights(node, fetch.watcher.outlet);
      if (!fetch.watcher.hasEnded && !advance(node, fetch)) continue;
      this.#open.delete(fetch.id);
      this.#queued.add(fetch.watcher);
    }
    let left = node.config.turnWorkMax / (16 * WORK.KEY);
    for (const watcher of this.#queued) {
      if (this.#open.size >= OPEN_MAX || left-- <= 0) return;
      this.#queued.delete(watcher);
      if (watcher.hasEnded) continue;
      const { floors } = node.watch.history;
      const group = ownRevisions(watcher).findIndex((revision, at) => revision < floors[at]!);
      if (group < 0) start(watcher);
      else this.#begin(node, watcher, group);
    }
  }

  #begin(node: WatchNode, watcher: Watcher, group: number): void {
    const through = node.watch.history.floors[group]!;
    const place = { source: 0, position: 0, isInsideRevision: false, page: 0 };
    const times = { askAt: 0, heardAt: node.now };
    const fetch = { watcher, id: this.#nextId++, group, through, ...place, ...times, answer: null };
    this.#open.set(fetch.id, fetch);
    advance(node, fetch);
  }
}

/** True: the fetch is over. */
function advance(node: WatchNode, fetch: Fetch): boolean {
  const { now, config } = node;
  const { watcher, group } = fetch;
  if (fetch.answer !== null && takeAnswer(node, fetch, fetch.answer)) return true;
  // A client that does not read would keep others waiting too.
  if (now - fetch.heardAt >= config.requestTimeoutMs) {
    endWatcher(node, watcher, 'UNAVAILABLE');
    return true;
  }
  const leader = leaderOf(node, node.routes[group]!);
  if (leader === null || now < fetch.askAt || !watcher.outlet.hasRoom(node)) return false;
  if (leader.id === config.id) {
    endCompacted(node, watcher);
    return true;
  }
  const { database, isPrefix, hasValues, name } = watcher.request;
  const range = [watcher.revisions[group]!, fetch.through, fetch.source, fetch.position];
  const scope = [database, Number(isPrefix), Number(hasValues), latin1Bytes(name)];
  const body = encodeFields([node.nonce, fetch.id, fetch.page, ...range, ...scope]);
  send(node, leader, { type: FEED_TYPE.ASK_EVENTS, group }, [body]);
  fetch.askAt = now + REPEAT_HEARTBEATS * config.heartbeatMs;
  return false;
}

function takeAnswer(node: WatchNode, fetch: Fetch, answer: Uint8Array): boolean {
  const { watcher, group } = fetch;
  const reader = new FieldReader(answer);
  const [outcome, source, position] = [reader.number(), reader.number(), reader.number()];
  const [count, revision, bytes] = [reader.number(), reader.number(), reader.bytes()];
  if (outcome === OUTCOME.COMPACTED) endCompacted(node, watcher);
  else if (!reader.isValid || (fetch.isInsideRevision && source !== fetch.source)) {
    endWatcher(node, watcher, 'UNAVAILABLE');
  }
  if (watcher.hasEnded) return true;
  const isWhole = outcome !== OUTCOME.INSIDE_REVISION;
  if (count > 0 && isWhole) watcher.revisions[group] = revision;
  if (count > 0) pushEvents(node, watcher, { group, isWhole, count, bytes, frame: null });
  if (outcome === OUTCOME.DONE) watcher.revisions[group] = fetch.through;
  Object.assign(fetch, { source, position, isInsideRevision: !isWhole, answer: null, askAt: 0 });
  fetch.page++;
  fetch.heardAt = node.now;
  // The leader may say MORE after the last event, because it reads its history to a chunk's end.
  return watcher.revisions[group]! >= fetch.through;
}

/** Takes a message of the FEED channel. False: it is not about a backfill. */
export function receiveBackfill(node: WatchNode, view: PeerFrameView, from: Member): boolean {
  const route = node.routes[view.group];
  const body = view.bytes.subarray(view.bodyAt, view.bodyAt + view.bodyBytes);
  if (view.type === FEED_TYPE.EVENTS) node.watch.backfills.receive(node, body);
  else if (view.type !== FEED_TYPE.ASK_EVENTS) return false;
  else if (route !== undefined) answerForEvents(node, route, from, body);
  return true;
}

/** The leader's side. The asking node has checked the watcher's rights. */
function answerForEvents(node: WatchNode, route: Route, from: Member, body: Uint8Array) {
  const { history, record } = node.watch;
  const reader = new FieldReader(body);
  const next = (): number => reader.number();
  const asked = [next(), next(), next()];
  const [after, through, source, position] = [next(), next(), next(), next()];
  const [database, isPrefix, hasValues] = [next(), next() === 1, next() === 1];
  const scope = { database, isPrefix, hasValues, name: latin1(reader.bytes()) };
  if (!reader.isValid) return;
  const reply = (outcome: number, ...rest: [number, number, number, Uint8Array]): void => {
    const fields = [...asked, outcome, node.nonce, ...rest];
    send(node, from, { type: FEED_TYPE.EVENTS, group: route.id }, [encodeFields(fields)]);
  };
  const hasPosition = source === node.nonce;
  const isLost = after < history.floors[route.id]! || (hasPosition && position > history.end);
  if (isLost || history.bytesMax === 0) return reply(OUTCOME.COMPACTED, 0, 0, 0, NOTHING);
  if ((history.latest[route.id] ?? 0) < through) return;
  const only = (revision: number): number[] =>
    history.latest.map((_, group) => (group === route.id ? revision : Number.POSITIVE_INFINITY));
  const start = Math.max(hasPosition ? position : 0, history.seek(only(after)));
  const end = history.seekEnd(only(through));
  const out = new RespWriter();
  out.isResp3 = true;
  const input = { record, end, out, through, trail: null, turnWorkMax: node.config.turnWorkMax };
  const batch = new Interest(scope, route.id).read(input, start, only(after));
  node.watch.ownReads += batch.reads;
  const outcome = !batch.isWhole
    ? OUTCOME.INSIDE_REVISION
    : batch.to < end
      ? OUTCOME.MORE
      : OUTCOME.DONE;
  reply(outcome, batch.to, batch.count, batch.revision, batch.bytes);
}
