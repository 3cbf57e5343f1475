/** A key's name on another page, which opens it. */
import { linkTo } from '../route.ts';
import { shownKey } from './names.ts';

/** With a name that was cut, it lists the keys that start so. */
export function KeyLink({ to }: { to: { db: number; key: string; isCut: boolean } }) {
  const { db, key, isCut } = to;
  const name = `${shownKey(key)}${isCut ? '…' : ''}`;
  const place = { db: db === 0 ? null : `${db}`, ...(isCut ? { prefix: key } : { key }) };
  return (
    <>
      {db !== 0 && <span class="tag">db {db}</span>}
      <a href={linkTo('keys', place)} title={name}>
        {name}
      </a>
    </>
  );
}
