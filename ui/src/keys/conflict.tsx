/** Shows the user's value beside the one in the store, and lets the user choose. */
import { useMemo, useState } from 'preact/hooks';
import { count, size, visible } from '../format.ts';
import { Empty, Notice, Scroll } from '../parts/basics.tsx';
import { Expiry } from './controls.tsx';
import { type Conflict, type Draft, draftOf } from './saving.ts';
import type { Bytes, Ttl } from './store.ts';
import { Excerpt } from './value.tsx';
import { equalLength } from './value-text.ts';

/** A longer start that both values share is left out, except for its last bytes. */
const EQUAL_BYTES = { MAX: 400, KEPT: 40 } as const;

/** The whole value or one member, in both versions. Null: that version lacks it. */
interface Difference {
  readonly path: string | null;
  readonly mine: Bytes | null;
  readonly theirs: Bytes | null;
  /** The offset from which both are shown. */
  readonly from: number;
}

function differenceOf(path: string | null, mine: Bytes | null, theirs: Bytes | null): Difference {
  const equal = mine === null || theirs === null ? 0 : equalLength(mine, theirs);
  let from = equal > EQUAL_BYTES.MAX ? equal - EQUAL_BYTES.KEPT : 0;
  // It must not start within a character.
  while (from < equal && (mine![from]! & 0xc0) === 0x80) from++;
  return { path, mine, theirs, from };
}

const bytesOf = (text: string | null) => (text === null ? null : new TextEncoder().encode(text));

function titleOf({ base }: Draft, { theirs, members, isRepeated }: Conflict): string {
  if (theirs.revision === 0) return 'This key was deleted or has expired since you opened it';
  if (isRepeated) return 'This key keeps changing';
  if (base.revision === 0) return 'This key exists already';
  return `${members === null ? 'This key' : 'What you edited'} was changed since you opened it`;
}

export function ConflictView(props: {
  draft: Draft;
  conflict: Conflict;
  onMine: (ttl: Ttl) => void;
  onTheirs: () => void;
}) {
  const { draft, conflict, onMine, onTheirs } = props;
  const { theirs, members, isRepeated } = conflict;
  const isGone = theirs.revision === 0;
  // Unless the user has chosen an expiry, the key keeps the one that it has now.
  const [ttl, setTtl] = useState(
    draft.ttl === draftOf(draft.base).ttl ? draftOf(theirs).ttl : draft.ttl,
  );
  const losesExpiry = draft.ttl === 'keep' && ttl === null;
  const differences = useMemo(
    () =>
      members?.map(({ path, text, stored }) =>
        differenceOf(path, bytesOf(text), bytesOf(stored)),
      ) ?? [differenceOf(null, draft.value, theirs.value)],
    [conflict],
  );
  return (
    <>
      <Notice tone="warn" title={titleOf(draft, conflict)}>
        Your change was not applied.{' '}
        {members === null
          ? 'Choose what the whole key should hold.'
          : 'Choose what these members should hold. Those that you did not edit stay as they are.'}
        {isRepeated &&
          !isGone &&
          ' Saving anyway also replaces a value that is newer than the one shown.'}
        {losesExpiry &&
          ' Its expiry is gone, so yours will never expire unless you choose a time to live.'}
      </Notice>
      <Expiry expiresAt={theirs.expiresAt} ttl={ttl} onChange={setTtl} />
      <div class="conflict">
        <h3>Yours</h3>
        <h3>In the store {!isGone && <small>revision {count(theirs.revision)}</small>}</h3>
        <Side title="Your value" differences={differences} side="mine" />
        {isGone ? (
          <div class="value">
            <Empty title="No such key" />
          </div>
        ) : (
          <Side title="The value in the store" differences={differences} side="theirs" />
        )}
        <button type="button" disabled={Number.isNaN(ttl)} onClick={() => onMine(ttl)}>
          {isRepeated && !isGone ? 'Save mine anyway' : 'Save mine'}
        </button>
        <button type="button" onClick={onTheirs}>
          Discard mine
        </button>
      </div>
    </>
  );
}

function Side(props: {
  title: string;
  differences: readonly Difference[];
  side: 'mine' | 'theirs';
}) {
  return (
    <Scroll title={props.title} class="value">
      {props.differences.map(({ path, from, [props.side]: value }) => (
        <div key={path}>
          {path !== null && <b class="mono">{visible(path)}</b>}
          {from > 0 && <small>after {size(from)} that are equal</small>}
          {value === null ? (
            <small>no such member</small>
          ) : (
            <Excerpt value={value.subarray(from)} />
          )}
        </div>
      ))}
    </Scroll>
  );
}
