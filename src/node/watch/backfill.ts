/**
 * With several groups, this node's history of a group may begin after a watcher's cursor: it follows
 * a group that it does not hold only while it has a watcher. The leader then supplies the events
 * between the two, a batch at a time. Afterwards the watcher starts like any other.
 *
 * If many watchers wait, one shared pass first finds the revisions that each needs (remote-search.ts).
 */

import { encodeFields, FieldReader } from '../../core/body-fields.ts';
import { Budget, WORK } from '../../core/budget/budget.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import { RespWriter } from '../../core/commands/writer.ts';
import type { PeerFrameView } from '../../core/protocol/peer-frame.ts';
import type { Member } from '../../core/types.ts';
import { send } from '../feeds/pull.ts';
import { FEED_TYPE, NOTHING } from '../feeds/report.ts';
import type { Route } from '../route.ts';
import { checkRights } from './delivery.ts';
import { Interest } from './interest.ts';
import { OUTCOME, type Page, Pages } from './pages.ts';
import { coldStringOf, endCompacted, endWatcher, pushEvents } from './pushes.ts';
import { RemoteSearch } from './remote-search.ts';
import type { Trail } from './trail.ts';
import type { WatchView } from './view.ts';
import { ownRevisions, type Watcher } from './watcher.ts';

/** Each costs the leader up to an eighth of a turn. */
const OPEN_MAX = 8;
/** A shared pass moves every changed key to this node, which does not pay for fewer watchers. */
const SHARING_WATCHERS_MIN = 2 * OPEN_MAX;
const START_WORK = 16 * WORK.KEY;

interface Fetch {
  readonly watcher: Watcher;
  readonly pages: Pages;
  /** The revisions that the watcher needs, if a shared pass has found them. */
  readonly trail: Trail | null;
}

export class Backfills {
  /** The next turn has work at once. */
  hasWork = false;
  /** The watchers whose next group is still to be chosen. */
  readonly #arrived = new Set<Watcher>();
  /** The passes that collect watchers, by group and database, and the one that runs. */
  readonly #searches = new Map<string, RemoteSearch>();
  #running: { readonly search: RemoteSearch; readonly pages: Pages } | null = null;
  /** The watchers that wait for a fetch of their own. */
  readonly #queued = new Map<Watcher, { readonly group: number; readonly trail: Trail | null }>();
  readonly #open = new Map<number, Fetch>();
  #nextId = 1;

  get isBusy(): boolean {
    const waiting = this.#arrived.size + this.#searches.size + this.#queued.size;
    return waiting + this.#open.size > 0 || this.#running !== null;
  }

  add(watcher: Watcher): void {
    watcher.isBackfilled = true;
    this.#arrived.add(watcher);
  }

  receive({ nonce }: WatchView, body: Uint8Array): void {
    const reader = new FieldReader(body);
    if (reader.number() !== nonce) return;
    const [id, number] = [reader.number(), reader.number()];
    const asker = this.#running?.pages.id === id ? this.#running : this.#open.get(id);
    asker?.pages.receive(number, body.subarray(reader.at));
  }

  /** `start` takes a watcher that needs nothing more. */
  step(node: WatchView, start: (watcher: Watcher) => void): void {
    const budget = new Budget(node.config.turnWorkMax);
    for (const fetch of this.#open.values()) this.#advance(node, fetch);
    for (const watcher of this.#arrived) {
      if (budget.isSpent) break;
      budget.spent += START_WORK;
      this.#arrived.delete(watcher);
      if (watcher.hasEnded) continue;
      const { floors } = node.watch.history;
      const group = ownRevisions(watcher).findIndex((revision, at) => revision < floors[at]!);
      if (group < 0) start(watcher);
      else this.#enqueue(node, watcher, group);
    }
    this.#search(node, budget);
    for (const [watcher, { group, trail }] of this.#queued) {
      if (this.#open.size >= OPEN_MAX || budget.isSpent) break;
      budget.spent += START_WORK;
      this.#queued.delete(watcher);
      const fetch = { watcher, trail, pages: new Pages(node, { id: this.#nextId++, group }) };
      this.#open.set(fetch.pages.id, fetch);
      this.#advance(node, fetch);
    }
    this.hasWork = this.isBusy && (budget.isSpent || this.#arrived.size > 0);
  }

  #enqueue({ nonce: seed }: WatchView, watcher: Watcher, group: number): void {
    const { database } = watcher.request;
    const name = `${group} ${database}`;
    const release = (released: Watcher, trail: Trail | null) =>
      this.#queued.set(released, { group, trail });
    const areMany = this.#arrived.size + this.#queued.size >= SHARING_WATCHERS_MIN;
    if (areMany && !this.#searches.has(name)) {
      this.#searches.set(name, new RemoteSearch({ group, database, seed }, release));
    }
    const search = this.#searches.get(name);
    if (search === undefined) release(watcher, null);
    else search.add(watcher);
  }

  #search(node: WatchView, budget: Budget): void {
    while (this.#running?.search.step(node, this.#running.pages, budget) !== false) {
      this.#running = null;
      const [oldest] = this.#searches;
      if (oldest === undefined) return;
      const [name, search] = oldest;
      const pages = new Pages(node, { id: this.#nextId++, group: search.group });
      this.#searches.delete(name);
      this.#running = { search, pages };
    }
  }

  #advance(node: WatchView, fetch: Fetch): void {
    checkRights(node, fetch.watcher.outlet);
    if (!fetch.watcher.hasEnded && !advance(node, fetch)) return;
    this.#open.delete(fetch.pages.id);
    this.#arrived.add(fetch.watcher);
  }
}

/** Takes the fetch's next page, if that has arrived. Returns true once the fetch is over. */
function advance(node: WatchView, { watcher, pages, trail }: Fetch): boolean {
  const { revisions, outlet, request } = watcher;
  const { group, through } = pages;
  // A client that does not read runs into the timeout too, because it would keep others waiting.
  const page = pages.take(node);
  if (page === 'COMPACTED') endCompacted(node, watcher);
  else if (page === 'UNAVAILABLE') endWatcher(node, watcher, page);
  else if (page !== null) pushPage(node, watcher, pages, page);
  if (watcher.hasEnded) return true;
  if (trail !== null && !pages.isInsideRevision) {
    revisions[group] = trail.skip(revisions[group]! + 1) - 1;
  }
  // The leader may say MORE after the last event, because it reads its history to a chunk's end.
  if (revisions[group]! >= through) return true;
  if (outlet.hasRoom(node) && !pages.ask(node, request, revisions[group]!)) {
    endCompacted(node, watcher);
  }
  return watcher.hasEnded;
}

function pushPage(node: WatchView, watcher: Watcher, { group, through }: Pages, page: Page): void {
  const { outcome, count, revision, bytes } = page;
  const isWhole = outcome !== OUTCOME.INSIDE_REVISION;
  if (count > 0 && isWhole) watcher.revisions[group] = revision;
  if (count > 0) pushEvents(node, watcher, { group, isWhole, count, bytes, frame: null });
  if (outcome === OUTCOME.DONE) watcher.revisions[group] = through;
}

/** Takes a message of the FEED channel. False: it is not about a backfill. */
export function receiveBackfill(node: WatchView, view: PeerFrameView, from: Member): boolean {
  const route = node.routes[view.group];
  const body = view.bytes.subarray(view.bodyAt, view.bodyAt + view.bodyBytes);
  if (view.type === FEED_TYPE.EVENTS) node.watch.backfills.receive(node, body);
  else if (view.type !== FEED_TYPE.ASK_EVENTS) return false;
  else if (route !== undefined) answerForEvents(node, route, from, body);
  return true;
}

/** The leader's side. The asking node has checked the watcher's rights. */
function answerForEvents(node: WatchView, route: Route, from: Member, body: Uint8Array) {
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
  const [{ turnWorkMax }, readCold] = [node.config, () => coldStringOf(node)];
  const input = { record, end, out, through, trail: null, readCold, turnWorkMax };
  const batch = new Interest(scope, route.id).read(input, start, only(after));
  if (batch === null) return reply(OUTCOME.COMPACTED, 0, 0, 0, NOTHING);
  node.watch.ownReads += batch.reads;
  const outcome = !batch.isWhole
    ? OUTCOME.INSIDE_REVISION
    : batch.to < end
      ? OUTCOME.MORE
      : OUTCOME.DONE;
  reply(outcome, batch.to, batch.count, batch.revision, batch.bytes);
}
