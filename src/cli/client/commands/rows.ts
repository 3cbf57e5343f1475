/** Makes a command of the prompt from any row of the server's table. */

import { I64_MAX } from '../../../base/text.ts';
import { storeCommand } from '../../../core/apply/table.ts';
import { clampSafe, Arguments as RowArguments } from '../../../core/commands/arguments.ts';
import { hasArity } from '../../../core/commands/lookup.ts';
import { COMMAND, hasFlag, LOCAL, READS } from '../../../core/commands/row.ts';
import type { AnyCommand } from '../../../core/protocol/resp/local.ts';
import { waitOf } from '../../../core/protocol/resp/waits.ts';
import { toBytes } from '../../../terminal/quoting.ts';
import { type Arguments, BadArguments, INTEGER } from '../arguments.ts';
import { replyOfCall, replyOfJson } from '../reply.ts';
import { ANSWERS } from './answers.ts';
import { type Action, type Command, call, steps } from './command.ts';
import { translateToSteps } from './translation.ts';

export const nameOf = ({ name }: AnyCommand): string => name.toUpperCase().replace('|', ' ');

/** With a fixed number of words, a last word STALE cannot be an argument. */
const takesStale = (row: AnyCommand): boolean =>
  row.arity > 0 && hasFlag(row, READS) && !hasFlag(row, LOCAL);

const REPLACING_SCRIPT = '[REPLACE] script';

/** Its first argument is a script's source, or that follows REPLACE. */
const takesScript = ({ syntax, flags, scriptCache }: AnyCommand): boolean =>
  scriptCache === 'pins' ||
  syntax === REPLACING_SCRIPT ||
  ((flags & COMMAND.SCRIPT) !== 0 && syntax.startsWith('script'));

/** The commands whose reply is JSON text. */
const REPLIES = new Map([['JSON.GET', replyOfJson]]);

export function commandOfRow(row: AnyCommand): Command {
  return {
    name: nameOf(row),
    words: `${row.syntax}${takesStale(row) ? ' [STALE]' : ''}`.trimStart(),
    does: row.summary.charAt(0).toLowerCase() + row.summary.slice(1),
    parse: (args) => parse(row, args),
  };
}

function parse(row: AnyCommand, args: Arguments): Action {
  const texts = nameOf(row).split(' ');
  if (takesScript(row)) texts.push(args.script());
  if (row.syntax === REPLACING_SCRIPT && /^REPLACE$/i.test(texts.at(-1)!))
    texts.push(args.script());
  for (let text = args.optional(); text !== null; text = args.optional()) texts.push(text);
  const isStale =
    takesStale(row) && texts.length === row.arity + 1 && texts.at(-1)!.toUpperCase() === 'STALE';
  if (isStale) texts.pop();
  const answer = ANSWERS.get(nameOf(row));
  const words = (answer === undefined ? texts : withPlainIntegers(row, texts)).map(toBytes);
  const parsed = RowArguments.of(words);
  if (!hasArity(row, parsed)) throw new BadArguments(arityFault(row, texts.length));
  if (row.keys[0] > 0) args.firstKey = words[row.keys[0]] ?? null;
  const waits = hasFlag(row, COMMAND.BLOCKS) && waitOf(row, parsed) !== null;
  const reply = REPLIES.get(nameOf(row)) ?? replyOfCall;
  const asCall = { ...call(words, reply), isLocal: hasFlag(row, LOCAL), waits, isStale };
  if (answer === undefined) return asCall;
  const all = translateToSteps(storeCommand(parsed)!.translate!, parsed);
  return { ...steps(all, (rows) => answer(rows, all)), call: asCall, isStale };
}

function arityFault({ arity, name, syntax }: AnyCommand, count: number): string {
  if (arity > 0 && count > arity) return 'too many arguments';
  const given = syntax.split(' ').slice(0, count - name.split('|').length + 1);
  const isPlain = given.every((word) => /^[a-z-]+$/.test(word));
  return `${isPlain ? `the ${given.at(-1)}` : 'an argument'} is missing (an empty one is written "")`;
}

const INTEGER_NAME = /^(?:.*seconds|offset|start|end)$/;

/** Unlike Redis, the prompt takes `007`, and any time whose milliseconds fit 64 bits. */
function withPlainIntegers({ syntax }: AnyCommand, texts: readonly string[]): string[] {
  const names = ['', ...syntax.split(' ')];
  return texts.map((text, at) => {
    const name = names[at] ?? '';
    if (!INTEGER_NAME.test(name) || !INTEGER.test(text)) return text;
    const limit = /\bseconds$/.test(name) ? I64_MAX / 1000n : I64_MAX;
    const value = BigInt(text);
    return value > limit || value < -limit - 1n ? text : `${clampSafe(Number(value))}`;
  });
}
