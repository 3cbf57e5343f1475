/** Where Redis 8.8 answers an older command otherwise than Redis 7.2 and we do (docs/reference/data-types.md). */
import { latin1 } from '../../../src/core/commands/arguments.ts';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Words } from './random-commands.ts';

/** The commands, Redis' reply and ours. None of them changes a key. */
const REPLIES: readonly (readonly [names: RegExp, theirs: RegExp, ours: RegExp])[] = [
  [/^/, /^-ERR unknown command '[^']*'\r/, /^-ERR unknown command /],
  [/^XREAD$/, /^-ERR Unbalanced/, /^-ERR Unbalanced/],
  [/^XREAD(GROUP)?$/, /^/, /^-ERR .* with BLOCK option from scripts/],
  [/^BIT(COUNT|POS)$/, /^-ERR (syntax|value is not)/, /^(:0|:-1|-WRONGTYPE)/],
  [/^OBJECT$/, /^\$3\r\nraw\r/, /^\$6\r\nembstr\r/],
];

/** Redis 8 prints coordinates with the fewest digits, and 7.2 with 17 decimals. */
function withRoundedNumbers(reply: RespReply): string {
  if (reply.items.length > 0) return `[${reply.items.map(withRoundedNumbers)}]`;
  const text = textOf(reply) ?? '';
  return /^-?\d+\.\d+(e-\d+)?$/.test(text) ? Number(text).toFixed(17) : latin1(reply.bytes);
}

export function isLaterReply(words: Words, theirs: RespReply, ours: RespReply): boolean {
  const name = words[0]!.toUpperCase();
  if (name.startsWith('GEO') && withRoundedNumbers(theirs) === withRoundedNumbers(ours))
    return true;
  if (name === 'FUNCTION' && words[1] === 'DUMP') return theirs.kind === '$' && ours.kind === '$';
  if (/^[HSZ]?SCAN$/.test(name) && !/^\d+$/.test(words[name === 'SCAN' ? 1 : 2] ?? '')) {
    return [theirs, ours].some(({ bytes }) => latin1(bytes).startsWith('-ERR invalid cursor'));
  }
  const texts = [name, latin1(theirs.bytes), latin1(ours.bytes)];
  return REPLIES.some((patterns) => patterns.every((pattern, at) => pattern.test(texts[at]!)));
}
