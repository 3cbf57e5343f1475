/** A Lua script, and the words that run it. */
const { badArgument } = require('./errors.js');
const { checkNames } = require('./options.js');
const { valueLength } = require('./requests.js');

/** @import * as Api from '../apex_kv.js' */

/** @implements {Api.Script} */
class Script {
  /** @param {string} source @param {{ readOnly?: boolean | undefined }} [options] */
  constructor(source, options = {}) {
    if (typeof source !== 'string') throw badArgument('a script is Lua text');
    valueLength(source);
    checkNames(options, ['readOnly']);
    this.source = source;
    this.sha = require('node:crypto').createHash('sha1').update(source).digest('hex');
    this.readOnly = options.readOnly === true;
    Object.freeze(this);
  }
}

/**
 * @param {Api.Script} script @param {readonly Api.Bytes[]} keys @param {readonly Api.Word[]} args
 * @returns {[bySha: Api.Word[], bySource: Api.Word[]]}
 */
function evalWords(script, keys, args) {
  if (!(script instanceof Script) || !Array.isArray(keys) || !Array.isArray(args)) {
    throw badArgument('eval takes a Script, a list of keys and a list of arguments');
  }
  const suffix = script.readOnly ? '_RO' : '';
  // The fallback is encoded later, when the caller may have reused its bytes.
  const rest = [keys.length, ...keys, ...args].map((word) =>
    word instanceof Uint8Array ? Buffer.from(word) : word,
  );
  return [
    [`EVALSHA${suffix}`, script.sha, ...rest],
    [`EVAL${suffix}`, script.source, ...rest],
  ];
}

module.exports = { Script, evalWords };
