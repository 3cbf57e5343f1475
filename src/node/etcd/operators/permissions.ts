/** Converts between etcd's permissions, which are ranges, and our grants, which are keys or prefixes. */
import { ACCESS, escapePattern, type Grant } from '../../../core/access/rights.ts';
import { latin1, latin1Bytes } from '../../../core/commands/arguments.ts';
import type { Message } from '../../../core/protocol/grpc/messages.ts';

/**
 * As a range's key, a zero byte is the first possible key. As a range's end, it means that there is
 * no end.
 */
const ZERO = '\0';

/** Both lists are in the order of etcd's PermissionType. */
export const ACCESS_WORDS: readonly string[] = ['R', 'W', 'RW'];
const ACCESS_BITS: readonly number[] = [ACCESS.READ, ACCESS.WRITE, ACCESS.BOTH];

function endOfPrefix(prefix: string): string {
  let last = prefix.length - 1;
  while (prefix[last] === '\xff') last--;
  return last < 0 ? ZERO : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}

/** Returns the pattern that matches exactly the keys of the range, or null if no pattern does. */
export function patternOf(range: Pick<Message<'Permission'>, 'key' | 'rangeEnd'>): string | null {
  const [key, end] = [latin1(range.key), latin1(range.rangeEnd)];
  if (end === '') return escapePattern(key);
  if (key === ZERO && end === ZERO) return '*';
  return end === endOfPrefix(key) ? `${escapePattern(key)}*` : null;
}

export const permissionOf = ({ name, isPrefix, access }: Grant): Message<'Permission'> => ({
  permType: ACCESS_BITS.indexOf(access),
  key: latin1Bytes(isPrefix && name === '' ? ZERO : name),
  rangeEnd: latin1Bytes(isPrefix ? endOfPrefix(name) : ''),
});
