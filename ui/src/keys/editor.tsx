/** Edits one string or JSON document. A change applies only to the revision that the user saw. */
import { useEffect, useState } from 'preact/hooks';
import { VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import type { KeyFacts } from '../../../src/operator/collections/types.ts';
import { errorBody } from '../../../src/operator/http/answer.ts';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import { errorBodyOf } from '../api.ts';
import { count, size } from '../format.ts';
import { Empty, Failure, FileButton, Notice } from '../parts/basics.tsx';
import { replaceQuery } from '../route.ts';
import { KINDS } from './collections/kinds.ts';
import { DeleteButton, download, Expiry } from './controls.tsx';
import { shownKey } from './names.ts';
import {
  ABSENT,
  type Bytes,
  type Entry,
  type Place,
  read,
  remove,
  type Ttl,
  write,
} from './store.ts';
import { forgetNewKey, newKeySlot, unsavedEdits } from './unsaved.ts';
import { Preview, Value } from './value.tsx';
import { adviceOnJson } from './value-text.ts';

interface Draft {
  /** What the user saw. */
  readonly base: Entry;
  readonly value: Bytes;
  readonly ttl: Ttl;
}

const draftOf = (base: Entry): Draft => ({
  base,
  value: base.value,
  ttl: base.expiresAt === null ? null : 'keep',
});

const isChanged = ({ base, value, ttl }: Draft): boolean =>
  value !== base.value || ttl !== draftOf(base).ttl;

/** By database and key. */
const unsaved = unsavedEdits<Draft>();

interface EditorProps {
  readonly place: Place;
  /** The user is naming it. */
  readonly isNew: boolean;
  readonly canSave: boolean;
  readonly onChange: (key: string, exists: boolean) => void;
  /** The key turns out to hold another type. */
  readonly onOtherType: (type: KeyFacts['type']) => void;
}

function useEditing({ place, isNew, onChange, onOtherType }: EditorProps) {
  const { db, key } = place;
  const slot = isNew ? newKeySlot(db, 'text') : JSON.stringify([db, key, place.isDocument]);
  const [draft, setDraft] = useState(unsaved.get(slot) ?? (isNew ? draftOf(ABSENT) : null));
  /** The key as it is now, after a change was refused. */
  const [conflict, setConflict] = useState<Entry | null>(null);
  const [error, setError] = useState<ErrorBody | null>(null);
  const [state, setState] = useState<'idle' | 'busy' | 'saved'>('idle');
  const edit = (next: Draft): void => {
    if (isChanged(next)) unsaved.set(slot, next);
    else unsaved.delete(slot);
    setDraft(next);
    setConflict(null);
  };
  const attempt = async (work: () => Promise<unknown>): Promise<void> => {
    setState('busy');
    setError(null);
    const result = await work().catch((failure) => {
      const body = errorBodyOf(failure);
      const advice = draft && adviceOnJson(body.detail, draft.value);
      setError({ ...body, remedy: advice ?? body.remedy });
    });
    setState(result === 'saved' ? result : 'idle');
  };
  const load = () =>
    attempt(async () => {
      try {
        edit(draftOf(isNew ? ABSENT : await read(place)));
      } catch (failure) {
        const { code, detail } = errorBodyOf(failure);
        const type = detail.split(' ').at(-1)!;
        if (code !== 'WRONG_TYPE' || !(type in KINDS)) throw failure;
        unsaved.delete(slot);
        onOtherType(type as KeyFacts['type']);
      }
    });
  useEffect(() => void (draft === null && load()), []);
  const save = (base: Entry, ttl: Ttl) =>
    attempt(async () => {
      const saved = await write(place, base, draft!.value, ttl);
      if (saved === null) return setConflict(await read(place));
      edit(draftOf(saved));
      if (isNew) forgetNewKey(db);
      onChange(key, true);
      if (isNew) replaceQuery({ key, new: null });
      return 'saved';
    });
  const erase = () =>
    attempt(async () => {
      if (!(await remove(place, draft!.base.revision))) return setConflict(await read(place));
      unsaved.delete(slot);
      onChange(key, false);
      replaceQuery({ key: null });
    });
  const takeTheirs = (theirs: Entry): void => {
    edit(draftOf(theirs));
    if (isNew) replaceQuery({ key, new: null });
  };
  const upload = async (file: File): Promise<void> => {
    const isTooLarge = file.size > VALUE_BYTES_MAX;
    setError(isTooLarge ? errorBody('VALUE_TOO_LARGE', 'a value has at most 8 MiB') : null);
    if (!isTooLarge) edit({ ...draft!, value: new Uint8Array(await file.arrayBuffer()) });
  };
  return { draft, conflict, error, state, edit, load, save, erase, takeTheirs, upload };
}

export function Editor(props: EditorProps) {
  const editing = useEditing(props);
  const { draft, conflict, error, state, edit } = editing;
  return (
    <>
      {error !== null && <Failure error={error} />}
      {draft === null && error === null && <Empty title="Reading…" />}
      {draft !== null && conflict !== null && (
        <Conflict
          key={conflict.revision}
          draft={draft}
          theirs={conflict}
          onMine={(ttl) => editing.save(conflict, ttl)}
          onTheirs={() => editing.takeTheirs(conflict)}
        />
      )}
      {draft !== null && conflict === null && (
        <>
          <small role="status">{summaryOf(draft, state === 'saved')}</small>
          <fieldset class="draft" disabled={state === 'busy'}>
            <Value
              value={draft.value}
              isDocument={props.place.isDocument === true}
              isNew={props.isNew}
              onEdit={(value) => edit({ ...draft, value })}
            />
            <Expiry
              key={draft.base.revision}
              expiresAt={draft.base.expiresAt}
              ttl={draft.ttl}
              onChange={(ttl) => edit({ ...draft, ttl })}
            />
            <Actions
              name={props.place.key}
              draft={draft}
              editing={editing}
              canSave={props.canSave}
            />
          </fieldset>
        </>
      )}
    </>
  );
}

function summaryOf(draft: Draft, isSaved: boolean): string {
  const { revision } = draft.base;
  const stored = revision === 0 ? 'not in the store' : `revision ${count(revision)}`;
  const state = isChanged(draft) ? ' · not saved' : isSaved ? ' · saved' : '';
  return `${size(draft.value.length)} · ${stored}${state}`;
}

function Actions(props: {
  name: string;
  draft: Draft;
  editing: ReturnType<typeof useEditing>;
  canSave: boolean;
}) {
  const { name, draft, editing, canSave } = props;
  const exists = draft.base.revision !== 0;
  const isWorthSaving = canSave && (isChanged(draft) || !exists) && !Number.isNaN(draft.ttl);
  return (
    <div class="toolbar actions">
      <button
        type="button"
        class="primary"
        disabled={!isWorthSaving}
        onClick={() => editing.save(draft.base, draft.ttl)}
      >
        Save
      </button>
      {(exists || isChanged(draft)) && (
        <button type="button" onClick={editing.load}>
          {isChanged(draft) ? 'Discard' : 'Reload'}
        </button>
      )}
      <FileButton text="Upload" onFile={editing.upload} />
      {exists && (
        <>
          <button type="button" onClick={() => download(name, draft.value)}>
            Download
          </button>
          <DeleteButton what="key" name={shownKey(name)} onDelete={editing.erase} />
        </>
      )}
    </div>
  );
}

function Conflict(props: {
  draft: Draft;
  theirs: Entry;
  onMine: (ttl: Ttl) => void;
  onTheirs: () => void;
}) {
  const { draft, theirs, onMine, onTheirs } = props;
  const isGone = theirs.revision === 0;
  // Unless the user has chosen an expiry, the key keeps the one that it has now.
  const [ttl, setTtl] = useState(
    draft.ttl === draftOf(draft.base).ttl ? draftOf(theirs).ttl : draft.ttl,
  );
  const losesExpiry = draft.ttl === 'keep' && ttl === null;
  const change = isGone ? 'was deleted or has expired' : 'was changed';
  const title =
    draft.base.revision === 0
      ? 'This key exists already'
      : `This key ${change} since you opened it`;
  return (
    <>
      <Notice tone="warn" title={title}>
        Your change was not applied. Choose what the key should hold.
        {losesExpiry &&
          ' Its expiry is gone, so yours will never expire unless you choose a time to live.'}
      </Notice>
      <Expiry expiresAt={theirs.expiresAt} ttl={ttl} onChange={setTtl} />
      <div class="conflict">
        <h3>Yours</h3>
        <h3>In the store {!isGone && <small>revision {count(theirs.revision)}</small>}</h3>
        <Preview title="Your value" value={draft.value} />
        {isGone ? (
          <div class="value">
            <Empty title="No such key" />
          </div>
        ) : (
          <Preview title="The value in the store" value={theirs.value} />
        )}
        <button type="button" disabled={Number.isNaN(ttl)} onClick={() => onMine(ttl)}>
          Save mine
        </button>
        <button type="button" onClick={onTheirs}>
          Discard mine
        </button>
      </div>
    </>
  );
}
