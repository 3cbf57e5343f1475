/** CROSSSLOT finds what would fail with several groups. The node counts it (node/spreading/crossings.ts). */

import { SINCE } from '../../../capabilities.ts';
import { type Arguments, latin1 } from '../../../commands/arguments.ts';
import { error, OK, SYNTAX_ERROR_TEXT } from '../../../commands/replies.ts';
import { LOCAL, NO_KEY, SLOW, translated } from '../../../commands/row.ts';
import {
  isSpreadPrefix,
  prefixesIn,
  readSpreadPrefixes,
  SPREAD_PREFIXES_HELP,
} from '../../../spread-prefixes.ts';
import { readTagPatterns, TAG_PATTERNS_HELP } from '../../../tag-patterns.ts';
import { CANDIDATES_MAX, type CrossingRules } from '../crossings.ts';
import { ADMIN, type Answer, inOrder, REVEALS, wrongSubcommand } from '../local.ts';

export const CROSSINGS_MS_MAX = 86_400_000;
/** Of a word with patterns or prefixes, as it is sent. */
const TEXT_BYTES_MAX = 8192;
const WORDS_MAX = 8;

/** Returns the rules in the words after the time, or the text of an error. */
function readRules(args: Arguments): CrossingRules | string {
  const textAt = (word: number): string => latin1(args.view(word));
  for (let word = 3; word < args.count; word++) {
    if (args.bytes[word]! > TEXT_BYTES_MAX) return 'ERR the patterns or prefixes are too long';
  }
  // The options come in pairs, so a word before them has the patterns.
  const hasPatterns = args.count % 2 === 0;
  const tagPatterns = hasPatterns ? readTagPatterns(textAt(3)) : null;
  if (hasPatterns && tagPatterns === null) return `ERR it takes ${TAG_PATTERNS_HELP}`;
  let spreadPrefixes: string | null = null;
  let candidates: string[] = [];
  for (let word = hasPatterns ? 4 : 3; word < args.count; word += 2) {
    if (args.is(word, 'SPREAD')) {
      spreadPrefixes = readSpreadPrefixes(textAt(word + 1));
      if (spreadPrefixes === null) return `ERR SPREAD takes ${SPREAD_PREFIXES_HELP}`;
    } else if (args.is(word, 'CANDIDATES')) {
      candidates = prefixesIn(textAt(word + 1));
      if (candidates.length > CANDIDATES_MAX || !candidates.every(isSpreadPrefix))
        return `ERR CANDIDATES takes up to ${CANDIDATES_MAX} prefixes with a space between them`;
    } else return SYNTAX_ERROR_TEXT;
  }
  return { tagPatterns, spreadPrefixes, candidates };
}

const start: Answer = (call) => {
  const { args, server } = call;
  if (args.count > WORDS_MAX) return wrongSubcommand(args, 'CROSSSLOT');
  const forMs = args.integer(2) ?? -1;
  if (forMs < 0 || forMs > CROSSINGS_MS_MAX) return error('ERR the time is at most one day');
  const rules = readRules(args);
  if (typeof rules === 'string') return error(rules);
  return inOrder(call, (out, rows) => {
    if (server.crossings?.start(forMs, rules)) OK(out, rows);
    else out.error('ERR it needs a cluster of one group. Several groups refuse such requests');
  });
};

const report: Answer = (call) => {
  const { crossings } = call.server;
  return inOrder(call, (out) => {
    const kinds = [...(crossings?.kinds.values() ?? [])];
    const combined = crossings?.combined ?? null;
    out.array(combined === null ? 3 : 4);
    out.integer(crossings?.requests ?? 0);
    out.integer(crossings?.unlisted ?? 0);
    out.array(kinds.length);
    for (const { name, count, command, keys } of kinds) {
      out.array(3 + keys.length);
      out.integer(count);
      for (const text of [name, command, ...keys]) out.string(text);
    }
    if (combined === null) return;
    out.array(combined.length);
    for (const prefix of combined) out.string(prefix);
  });
};

// biome-ignore format: a table
export const CROSSSLOT_COMMANDS = translated<Answer>('server', SINCE.serverReports, [
  ['CROSSSLOT|START milliseconds [tag-patterns] [SPREAD prefixes] [CANDIDATES prefixes]', -3, LOCAL | ADMIN, NO_KEY, start,
    'Counts the requests at this node that several groups would refuse'],
  ['CROSSSLOT|REPORT', 2, LOCAL | ADMIN | REVEALS | SLOW, NO_KEY, report,
    'Returns the requests counted since CROSSSLOT START, with examples of their keys, and the candidates that requests combine'],
]);
