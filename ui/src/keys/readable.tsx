/** For a user who may read only some keys: what those are. */
import type { Readable } from '../../../src/operator/users/types.ts';
import { me } from '../login.ts';
import { linkWith } from '../route.ts';
import { useShared } from '../shared-value.ts';
import { shownKey } from './names.ts';

/** Null: the user may list the whole database. */
export function useReadable(db: number): readonly Readable[] | null {
  const who = useShared(me);
  if (who === null || who === 'nobody') return null;
  const own = who.readable.filter((each) => each.db === null || each.db === db);
  return own.some(({ name, isPrefix }) => isPrefix && name === '') ? null : own;
}

/** Returns `asked`, or the first of the user's own prefixes within it if the user may not list it all. */
export function listablePrefix(asked: string, readable: readonly Readable[] | null): string {
  const own = (readable ?? []).filter(({ isPrefix }) => isPrefix).map(({ name }) => name);
  if (own.some((name) => asked.startsWith(name))) return asked;
  return own.find((name) => name.startsWith(asked)) ?? asked;
}

/** `listed` is the prefix that the page shows in place of a wider one, or null. */
export function ReadableKeys(props: { readable: readonly Readable[]; listed: string | null }) {
  const { readable, listed } = props;
  return (
    <p class="toolbar">
      <small>
        {readable.length === 0 ? 'You may read no key of this database.' : 'You may read'}
      </small>
      {readable.map(({ name, isPrefix }) => (
        <a
          key={`${name} ${isPrefix}`}
          class="mono"
          href={linkWith(isPrefix ? { prefix: name, match: null } : { key: name, new: null })}
        >
          {shownKey(name)}
          {isPrefix && '*'}
        </a>
      ))}
      {listed !== null && readable.length > 1 && (
        <small>The list has only the keys under {shownKey(listed)}</small>
      )}
    </p>
  );
}
