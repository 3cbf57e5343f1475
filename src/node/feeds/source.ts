/** The side of a replica: answers PULL from its journal. */
import { encodeFields, FieldReader } from '../../core/body-fields.ts';
import { lastIndex } from '../../core/raft/log.ts';
import type { Member } from '../../core/types.ts';
import { type Group, isLeading } from '../group.ts';
import { contentBytes, type Pull, type Report } from '../group-state/feed.ts';
import { ageOf } from '../replication/freshness.ts';
import type { Route } from '../route.ts';
import { send } from './pull.ts';
import { ALL_KINDS, ANSWER_FLAG, FEED_TYPE, NOTHING, reportPieces, withKinds } from './report.ts';
import type { FeedsView } from './view.ts';

/** A PULL without news is answered after this many heartbeats. */
const HOLD_HEARTBEATS = 2;

/** An answer has about this part of a turn's budget. */
const ANSWERS_PER_TURN = 4;
const REPORT_WORK = 64;

function noteWanted({ feeds, now, config }: FeedsView, { routing }: Route, kinds: number): void {
  routing.journal.wants.add(kinds, now + config.forwardIdleMs);
  feeds.busyUntil = Math.max(feeds.busyUntil, now + config.electionTimeoutMs);
}

export function receiveWant(node: FeedsView, body: Uint8Array): void {
  for (const reader = new FieldReader(body); reader.hasMore;) {
    const [route, kinds] = [node.routes[reader.number()], reader.number()];
    if (route !== undefined) noteWanted(node, route, kinds);
  }
}

export function receivePull(node: FeedsView, route: Route, from: Member, body: Uint8Array): void {
  const reader = new FieldReader(body);
  const [nonce, id, kinds] = [reader.number(), reader.number(), reader.number() & ALL_KINDS];
  const [afterIndex, offset, isNew] = [reader.number(), reader.number(), reader.number() === 1];
  if (!reader.isValid || route.replica === null) return;
  noteWanted(node, route, kinds);
  const isAhead = afterIndex > route.replica.store.appliedIndex;
  const dueAt = node.now + (isNew && !isAhead ? 0 : HOLD_HEARTBEATS * node.config.heartbeatMs);
  const pull = { from, nonce, id, kinds, afterIndex, offset, dueAt, checkedIndex: afterIndex };
  route.routing.journal.pulls.set(from.id, pull);
}

/** No entry is half applied. Returns the work. */
export function answerPulls(node: FeedsView, group: Group): number {
  const { pulls } = group.routing.journal;
  let work = 0;
  for (const pull of pulls.values()) {
    if (group.rebuild === null && node.now < pull.dueAt && !hasNews(group, pull)) continue;
    pulls.delete(pull.from.id);
    if (group.rebuild !== null) continue;
    const { flags, offset, pieces } = answerTo(node, group, pull);
    const head = [pull.nonce, pull.id, node.nonce, flags, offset, Math.ceil(ageOf(node, group))];
    const bytes = pieces.reduce((sum, { length }) => sum + length, 0);
    const parts = [encodeFields([...head, bytes]), ...pieces];
    send(node, pull.from, { type: FEED_TYPE.REPORTS, group: group.id }, parts);
    for (const { length } of parts) work += length;
  }
  return work;
}

function hasNews({ routing: { journal }, store }: Group, pull: Pull): boolean {
  for (; pull.checkedIndex < store.appliedIndex; pull.checkedIndex++) {
    const report = journal.find(pull.checkedIndex + 1);
    if (report === null || contentBytes(withKinds(report, pull.kinds)) > 0) return true;
  }
  // Somebody at that node may wait for this index.
  return Math.min(journal.awaitedIndex, store.appliedIndex) > pull.afterIndex;
}

function answerTo(node: FeedsView, group: Group, pull: Pull) {
  const { appliedIndex: index, revision } = group.store;
  const { afterIndex, kinds } = pull;
  const content = { kinds, messages: NOTHING, changes: NOTHING, results: NOTHING };
  const end = reportPieces({
    previous: index,
    index,
    previousRevision: revision,
    revision,
    ...content,
  });
  if (afterIndex > index) {
    const isLost = isLeading(group) && afterIndex > lastIndex(group.raft.log);
    const flags = isLost ? ANSWER_FLAG.START_OVER : ANSWER_FLAG.BEHIND;
    return { flags, offset: 0, pieces: isLost ? end : [] };
  }
  const bytesMax = node.config.turnWorkMax / ANSWERS_PER_TURN;
  const pieces: Uint8Array[] = [];
  let bytes = 0;
  for (const report of reportsAfter(group, pull)) {
    const size = REPORT_WORK + contentBytes(report);
    if (bytes === 0 && size > bytesMax) return pieceOf(report, pull.offset, bytesMax);
    bytes += size;
    if (bytes > bytesMax) return { flags: 0, offset: 0, pieces };
    pieces.push(...reportPieces(report));
  }
  return { flags: ANSWER_FLAG.CURRENT, offset: 0, pieces: [...pieces, ...end] };
}

/** Entries without news share a report with the next one. There are none if any is missing. */
function* reportsAfter({ routing, store }: Group, { afterIndex, kinds }: Pull): Generator<Report> {
  let first: Report | null = null;
  let common = kinds;
  for (let index = afterIndex + 1; index <= store.appliedIndex; index++) {
    const found = routing.journal.find(index);
    if (found === null) return;
    first ??= found;
    common &= found.kinds;
    const report = withKinds(found, common);
    if (contentBytes(withKinds(found, kinds)) === 0 && index < store.appliedIndex) continue;
    yield { ...report, previous: first.previous, previousRevision: first.previousRevision };
    first = null;
    common = kinds;
  }
}

function pieceOf(report: Report, offset: number, bytesMax: number) {
  const pieces: Uint8Array[] = [];
  let at = 0;
  for (const piece of reportPieces(report)) {
    const [from, to] = [offset - at, offset + Math.ceil(bytesMax) - at];
    if (to > 0 && from < piece.length) pieces.push(piece.subarray(Math.max(0, from), to));
    at += piece.length;
  }
  return { flags: offset + Math.ceil(bytesMax) < at ? ANSWER_FLAG.PARTIAL : 0, offset, pieces };
}
