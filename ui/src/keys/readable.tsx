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

export function ReadableKeys({ readable }: { readable: readonly Readable[] }) {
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
    </p>
  );
}
