/** Says where the user may write, so that the page offers no change that the node would refuse. */
import type { Readable } from '../../../src/operator/users/types.ts';
import { me } from '../login.ts';
import { useShared } from '../shared-value.ts';
import { canonicalKey } from './names.ts';

const ALL_KEYS: readonly Readable[] = [{ name: '', isPrefix: true, db: null }];

/** While the rights are unknown, it allows everything. */
export function useWritable(db: number) {
  const who = useShared(me);
  const all = (who === 'nobody' ? [] : who?.writable) ?? ALL_KEYS;
  const own = all.filter((it) => it.db === null || it.db === db);
  const hasPrefix = (prefix: string): boolean =>
    own.some(({ name, isPrefix }) => isPrefix && canonicalKey(prefix).startsWith(name));
  const hasKey = (key: string): boolean =>
    hasPrefix(key) || own.some(({ name }) => name === canonicalKey(key));
  return { hasAny: own.length > 0, hasPrefix, hasKey };
}
