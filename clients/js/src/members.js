/** The addresses of a client: those it was given, and those that nodes list. Its lanes share them. */
const { parseAddress } = require('./options.js');

/** A connection in use asks for the members again after this long. */
const ASK_EVERY_MS = 1000;
const MEMBER_LIST = ['MEMBER', 'LIST'];
const ADDRESSES_MAX = 64;

class Members {
  /** A round of attempts tries all of these. @type {readonly string[]} */
  main;
  /** A round tries one of these, since they may be gone or out of reach. @type {readonly string[]} */
  spares = [];
  /** The number of groups; 0: one. Null: no node has said it yet. @type {number | null} */
  groups = null;
  /** The tag patterns, and after a comma the spread prefixes. */
  rules = '';

  /** @param {readonly string[]} given */
  constructor(given) {
    this.given = given;
    this.main = given;
  }

  /** The first ring stays. Nodes forward whatever it sends astray. @param {number} groups */
  noteGroups(groups, rules = '') {
    if (!this.groups) [this.groups, this.rules] = [groups, rules];
  }

  /** @param {string} source the dialled address @param {readonly Buffer[]} leaves of its reply */
  learn(source, leaves) {
    const texts = leaves.map(String);
    const rows = texts
      .flatMap((address, at) => (parseAddress(address) ? [{ address, state: texts[at + 2] }] : []))
      .slice(0, ADDRESSES_MAX);
    // A lone node may not know its address. Another server could be there.
    if (rows.length < 2) return;
    const listed = rows.map(({ address }) => address);
    const active = listed.filter((_, at) => rows[at]?.state === 'active');
    // Any other source is removed, or has another name for us. It can only add addresses.
    const isMember = active.includes(source);
    if (isMember) this.main = active;
    const all = new Set([...active, ...this.given, ...listed, ...(isMember ? [] : this.spares)]);
    this.spares = [...all].filter((one) => !this.main.includes(one)).slice(0, 2 * ADDRESSES_MAX);
  }
}

exports.ASK_EVERY_MS = ASK_EVERY_MS;
exports.MEMBER_LIST = MEMBER_LIST;
exports.Members = Members;
