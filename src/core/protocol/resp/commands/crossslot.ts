/** CROSSSLOT finds what would fail with several groups. The node counts it (node/spreading/crossings.ts). */

import { SINCE } from '../../../capabilities.ts';
import { latin1 } from '../../../commands/arguments.ts';
import { error, OK } from '../../../commands/replies.ts';
import { LOCAL, NO_KEY, SLOW, translated } from '../../../commands/row.ts';
import { readTagPatterns, TAG_PATTERNS_HELP } from '../../../tag-patterns.ts';
import { ADMIN, type Answer, inOrder, REVEALS, wrongSubcommand } from '../local.ts';

export const CROSSINGS_MS_MAX = 86_400_000;
/** Of the patterns as they are sent. */
const TEXT_BYTES_MAX = 1024;

const start: Answer = (call) => {
  const { args, server } = call;
  if (args.count > 4) return wrongSubcommand(args, 'CROSSSLOT');
  const forMs = args.integer(2) ?? -1;
  if (forMs < 0 || forMs > CROSSINGS_MS_MAX) return error('ERR the time is at most one day');
  const text = args.count === 4 ? latin1(args.view(3).subarray(0, TEXT_BYTES_MAX)) : '';
  const patterns = text.length < TEXT_BYTES_MAX ? readTagPatterns(text) : null;
  if (patterns === null) return error(`ERR it takes ${TAG_PATTERNS_HELP}`);
  const isGiven = args.count === 4;
  return inOrder(call, (out, rows) => {
    if (server.crossings?.start(forMs, isGiven ? patterns : null)) OK(out, rows);
    else out.error('ERR it needs a cluster of one group. Several groups refuse such requests');
  });
};

const report: Answer = (call) => {
  const { crossings } = call.server;
  return inOrder(call, (out) => {
    const kinds = [...(crossings?.kinds.values() ?? [])];
    out.array(3);
    out.integer(crossings?.requests ?? 0);
    out.integer(crossings?.unlisted ?? 0);
    out.array(kinds.length);
    for (const { name, count, command, keys } of kinds) {
      out.array(3 + keys.length);
      out.integer(count);
      for (const text of [name, command, ...keys]) out.string(text);
    }
  });
};

// biome-ignore format: a table
export const CROSSSLOT_COMMANDS = translated<Answer>('server', SINCE.serverReports, [
  ['CROSSSLOT|START milliseconds [tag-patterns]', -3, LOCAL | ADMIN, NO_KEY, start,
    'Counts the requests at this node that several groups would refuse'],
  ['CROSSSLOT|REPORT', 2, LOCAL | ADMIN | REVEALS | SLOW, NO_KEY, report,
    'Returns the requests counted since CROSSSLOT START, with examples of their keys'],
]);
