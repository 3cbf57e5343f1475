/** The errors of a call. The outcome selects the class. */

/** @import * as Api from '../apex_kv.js' */

/** @implements {Api.ApexError} */
class ApexError extends Error {
  /** @param {Failure} failure @param {ErrorOptions} [options] */
  constructor({ code, message, outcome, retryAfterMs }, options) {
    super(`${code} ${message}`, options);
    // A node may send a code that is newer than this client.
    this.code = /** @type {Api.ErrorCode} */ (code);
    /** @type {Api.Operation | null} */
    this.operation = null;
    this.detail = message;
    this.outcome = outcome;
    this.retryAfterMs = retryAfterMs;
  }
}

class NotAppliedError extends ApexError {
  /** @override */
  name = 'NotAppliedError';
}

class UnknownOutcomeError extends ApexError {
  /** @override */
  name = 'UnknownOutcomeError';
}

class ResultLostError extends ApexError {
  /** @override */
  name = 'ResultLostError';
}

const CLASS_OF = {
  'not-applied': NotAppliedError,
  unknown: UnknownOutcomeError,
  applied: ResultLostError,
};

/**
 * Why an attempt failed. Most failures are retried, so they are not yet errors with a stack.
 * @typedef {object} Failure
 * @property {string} code
 * @property {string} message
 * @property {Api.Outcome} outcome
 * @property {number} retryAfterMs
 */

/**
 * @param {string} code
 * @param {string} message
 * @param {Api.Outcome} [outcome]
 * @returns {Failure}
 */
function failure(code, message, outcome = 'not-applied') {
  return { code, message, outcome, retryAfterMs: 0 };
}

/** @param {Failure} cause @param {ErrorOptions} [options] @returns {ApexError} */
function errorOf(cause, options) {
  return new CLASS_OF[cause.outcome](cause, options);
}

/** @param {string} message */
function badArgument(message) {
  return errorOf(failure('BAD_ARGUMENT', message));
}

/** @param {unknown} error @param {Api.ErrorCode[]} codes */
function hasCode(error, ...codes) {
  return error instanceof ApexError && codes.includes(error.code);
}

/**
 * Names the call in its error. An error of a socket or a timer has no frame of the caller, so the
 * stack is taken again here, where V8 can follow the chain of `await`.
 * @param {unknown} error @param {Api.Operation} operation
 */
function named(error, operation) {
  if (!(error instanceof ApexError)) return error;
  error.operation = operation;
  error.message = `${error.code} ${error.detail} (in ${operation})`;
  Error.captureStackTrace(error, named);
  return error;
}

module.exports = {
  ApexError,
  NotAppliedError,
  UnknownOutcomeError,
  ResultLostError,
  failure,
  errorOf,
  badArgument,
  hasCode,
  named,
};
