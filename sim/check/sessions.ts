/**
 * Checks exactly-once semantics from one replica's apply results and the responses to clients.
 *
 * Outcomes come in log order, one per applied command, including retries answered from the session
 * cache. For each session of each group:
 *
 * 1. A (session, sequence) has one effect: its first outcome that is not a refusal. Every later
 *    outcome repeats it, with revision and value, or reports that the result was dropped.
 * 2. No command applies below the highest floor seen, or beyond the floor's window. Only commands
 *    below the floor are refused for that reason.
 * 3. A session starts with the command that returns its id in the revision field. It ends with a
 *    close (of any sequence) or the first SESSION_EXPIRED. None of its commands apply after that.
 * 4. Every effect reported to a client is in the log and matches it.
 *
 * A capacity refusal is not an effect: the same sequence may apply later.
 */
import { InvariantViolation } from '../../src/base/assert.ts';
import { OPERATION, SESSION_WINDOW, STATUS } from '../../src/core/types.ts';

export interface SessionOutcome {
  readonly group: number;
  /** OPERATION of the command. */
  readonly operation: number;
  /** For OPEN_SESSION: 0. */
  readonly session: number;
  readonly sequence: number;
  readonly lowestUnacknowledged: number;
  readonly status: number;
  readonly revision: number;
  /** The result's bytes in any lossless text encoding, or null if there are none. */
  readonly value: string | null;
}

/** A response to a client. The client's floor does not matter here. */
export type SessionAnswer = Omit<SessionOutcome, 'lowestUnacknowledged'>;

interface Effect {
  readonly status: number;
  readonly revision: number;
  readonly value: string | null;
}

interface Session {
  floor: number;
  hasEnded: boolean;
  readonly effects: Map<number, Effect>;
}

/** These statuses have no effect, and a retry may still apply. */
const REFUSALS: ReadonlySet<number> = new Set([
  STATUS.QUOTA_EXCEEDED,
  STATUS.MEMORY_FULL,
  STATUS.DISK_FULL,
  STATUS.SEQUENCE_BEYOND_WINDOW,
  STATUS.SESSIONS_FULL,
  STATUS.RESULTS_FULL,
]);

/** The command ran, but its result was too large to cache. */
const DROPPED: ReadonlySet<number> = new Set([
  STATUS.APPLIED_RESULT_DROPPED,
  STATUS.CONDITION_FAILED_VALUE_DROPPED,
]);

/** Throws InvariantViolation('sessions') at the first violation. */
export function checkSessions(
  outcomes: readonly SessionOutcome[],
  answers: readonly SessionAnswer[],
): void {
  const sessions = new Map<string, Session>();
  for (const outcome of outcomes) {
    if (outcome.operation === OPERATION.OPEN_SESSION) open(sessions, outcome);
    else if (outcome.session !== 0) follow(sessions, outcome);
  }
  for (const answer of answers) compareAnswer(sessions, answer);
}

const nameOf = (group: number, session: number): string => `${group}/${session}`;

function open(sessions: Map<string, Session>, outcome: SessionOutcome): void {
  if (isRefusal(outcome.status)) return;
  const name = nameOf(outcome.group, outcome.revision);
  expect(!sessions.has(name), 'a session is opened twice', outcome);
  sessions.set(name, { floor: 0, hasEnded: false, effects: new Map() });
}

const isRefusal = (status: number): boolean => REFUSALS.has(status);

function follow(sessions: Map<string, Session>, outcome: SessionOutcome): void {
  const session = sessions.get(nameOf(outcome.group, outcome.session));
  if (outcome.status === STATUS.SESSION_EXPIRED) {
    if (session !== undefined) session.hasEnded = true;
    return;
  }
  if (session === undefined) fail('applied for a session that was never opened', outcome);
  expect(!session.hasEnded, 'applied for a session that has ended', outcome);
  if (outcome.operation === OPERATION.CLOSE_SESSION && outcome.status === STATUS.OK) {
    session.hasEnded = true;
    return;
  }
  session.floor = Math.max(session.floor, outcome.lowestUnacknowledged);
  placeInWindow(session, outcome);
}

function placeInWindow(session: Session, outcome: SessionOutcome): void {
  const { status, sequence } = outcome;
  const isBelow = sequence < session.floor;
  const isBeyond = sequence >= session.floor + SESSION_WINDOW;
  if (status === STATUS.SEQUENCE_BELOW_FLOOR) {
    expect(isBelow, 'refused as below the floor, but is not', outcome);
  } else if (status === STATUS.SEQUENCE_BEYOND_WINDOW) {
    expect(isBeyond, 'refused as beyond the window, but is not', outcome);
  } else {
    expect(!isBelow, 'applied below the floor', outcome);
    expect(!isBeyond, 'applied beyond the window', outcome);
    takeEffect(session, outcome);
  }
}

function takeEffect(session: Session, outcome: SessionOutcome): void {
  const { status, revision, value, sequence } = outcome;
  const first = session.effects.get(sequence);
  if (isRefusal(status)) {
    expect(first === undefined, 'refused after it was applied', outcome);
  } else if (DROPPED.has(status)) {
    if (first === undefined) fail('a dropped result has no first attempt', outcome);
    expect(isDropped(first, status), 'a dropped result has the wrong status', outcome);
  } else if (first === undefined) {
    session.effects.set(sequence, { status, revision, value });
  } else {
    expect(isSame(first, outcome), 'applied twice', outcome);
  }
}

/** The status of a dropped result must match the effect: a failed swap was not applied. */
const isDropped = (effect: Effect, status: number): boolean =>
  (effect.status === STATUS.CONDITION_FAILED) ===
  (status === STATUS.CONDITION_FAILED_VALUE_DROPPED);

function isSame(effect: Effect, { status, revision, value }: Effect): boolean {
  return effect.status === status && effect.revision === revision && effect.value === value;
}

/** Answers that say nothing about an effect. */
const SILENT: ReadonlySet<number> = new Set([
  STATUS.SESSION_EXPIRED,
  STATUS.SEQUENCE_BELOW_FLOOR,
  ...REFUSALS,
]);

function compareAnswer(sessions: Map<string, Session>, answer: SessionAnswer): void {
  const { operation, group, session, sequence, status, revision } = answer;
  if (SILENT.has(status)) return;
  if (operation === OPERATION.OPEN_SESSION) {
    expect(
      sessions.has(nameOf(group, revision)),
      'a response names a session that was not opened',
      answer,
    );
    return;
  }
  if (session === 0) return;
  const effect = sessions.get(nameOf(group, session))?.effects.get(sequence);
  if (effect === undefined) fail('a response reports an effect that the log does not have', answer);
  const isTrue = DROPPED.has(status) ? isDropped(effect, status) : isSame(effect, answer);
  expect(isTrue, 'a response differs from the log', answer);
}

function expect(condition: boolean, what: string, row: SessionAnswer): void {
  if (!condition) fail(what, row);
}

function fail(what: string, row: SessionAnswer): never {
  const { group, session, sequence, status, revision } = row;
  const where = `group ${group} session ${session} sequence ${sequence}`;
  throw new InvariantViolation(
    'sessions',
    `${what}: ${where} (status ${status}, revision ${revision})`,
  );
}
