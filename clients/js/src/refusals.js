/** What a lane does about a node's refusal (clients/conformance/README.md). */
const { failure } = require('./errors.js');

/** @import { Failure } from './errors.js' */

/**
 * - move: try the next node
 * - doubt: the same, but a write may have been applied
 * - wait: try the same node after a pause
 * - renew: open a new session
 * - settle: end the call; every attempt gets this answer
 * - refuse: end the call; an earlier attempt may have had another answer
 * @typedef {'move' | 'doubt' | 'wait' | 'renew' | 'settle' | 'refuse'} Action
 */

/** @type {[Action, string][]} */
const CODES = [
  ['move', 'NOT_LEADER NO_LEADER QUORUM_LOST UNAVAILABLE STATE_DIVERGED STORES_MISSING CLOCK_SKEW'],
  ['move', 'AUTH_REQUIRED AUTH_FAILED TLS_REQUIRED TLS_FAILED'],
  ['doubt', 'UNCERTAIN DISK_FAILED'],
  ['wait', 'OVERLOADED SEQUENCE_BEYOND_WINDOW'],
  ['renew', 'SESSION_EXPIRED'],
  ['settle', 'NOT_AN_INTEGER NOT_A_FLOAT OUT_OF_RANGE KEY_TOO_LARGE VALUE_TOO_LARGE CROSSSLOT'],
  ['settle', 'TRANSACTION_TOO_LARGE MALFORMED CONDITION_FAILED_VALUE_DROPPED WRONG_TYPE'],
  ['settle', 'SCRIPT_WORK_LIMIT SCRIPT_MEMORY_LIMIT RESTORING'],
];
const ACTIONS = new Map(
  CODES.flatMap(([action, codes]) => codes.split(' ').map((code) => [code, action])),
);

/** @param {Failure} refusal @param {boolean} isInDoubt @returns {Action} */
function actionOf({ code, outcome }, isInDoubt) {
  // Only the result of the first attempt can end the doubt.
  if (code === 'DISK_FULL' && isInDoubt) return 'wait';
  return ACTIONS.get(code) ?? (outcome === 'not-applied' ? 'refuse' : 'settle');
}

/**
 * What a refused HELLO or login means for the calls. Null if it only makes the node unavailable.
 * @param {Failure} refusal @param {boolean} isLogin @returns {Failure | null}
 */
function refusedGreeting({ code, message, retryAfterMs }, isLogin) {
  const isTold = isLogin || /^(TLS|AUTH)_/.test(code);
  return isTold ? { ...failure(code, message), retryAfterMs } : null;
}

module.exports = { actionOf, refusedGreeting };
