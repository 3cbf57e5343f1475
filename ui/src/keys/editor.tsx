/** Edits one string or JSON document. saving.ts has the rules of a save. */
import { useEffect, useState } from 'preact/hooks';
import { STRING_BYTES_MAX } from '../../../src/core/protocol/wire.ts';
import { VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import type { KeyFacts } from '../../../src/operator/collections/types.ts';
import { errorBody } from '../../../src/operator/http/answer.ts';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import { errorBodyOf } from '../api.ts';
import { count, size } from '../format.ts';
import { Empty, Failure, FileButton } from '../parts/basics.tsx';
import { replaceQuery } from '../route.ts';
import { KINDS } from './collections/kinds.ts';
import { ConflictView } from './conflict.tsx';
import { download, Expiry } from './controls.tsx';
import { DeleteKey } from './delete-key.tsx';
import type { KeyViewProps } from './key-view.ts';
import { type Conflict, type Draft, draftOf, isChanged, save, showsStart } from './saving.ts';
import { ABSENT, type Entry, read, readWhole, type Ttl } from './store.ts';
import { forgetNewKey, newKeySlot, slotOf, unsavedEdits } from './unsaved.ts';
import { useFollowing } from './use-following.ts';
import { Value } from './value.tsx';
import { adviceOnJson } from './value-text.ts';

const unsaved = unsavedEdits<Draft>();

interface EditorProps extends KeyViewProps {
  /** The user is naming it. */
  readonly isNew: boolean;
  readonly canSave: boolean;
}

/** Returns the type that the key holds, if that is why reading it has failed. */
function typeInstead(failure: unknown): KeyFacts['type'] {
  const { code, detail } = errorBodyOf(failure);
  const type = detail.split(' ').at(-1)!;
  if (code !== 'WRONG_TYPE' || !(type in KINDS)) throw failure;
  return type as KeyFacts['type'];
}

function useEditing({ place, isNew, version, onChange, onOtherType }: EditorProps) {
  const { db, key } = place;
  const slot = isNew
    ? newKeySlot(db, 'text')
    : slotOf(place, place.isDocument ? 'document' : 'string');
  const [draft, setDraft] = useState(unsaved.get(slot) ?? (isNew ? draftOf(ABSENT) : null));
  const [conflict, setConflict] = useState<Conflict | null>(null);
  const [error, setError] = useState<ErrorBody | null>(null);
  const [isBusy, setBusy] = useState(false);
  const [isSaved, setSaved] = useState(false);
  const edit = (next: Draft): void => {
    if (isChanged(next)) unsaved.set(slot, next);
    else unsaved.delete(slot);
    setDraft(next);
    setConflict(null);
  };
  const attempt = async (work: () => Promise<unknown>): Promise<void> => {
    setBusy(true);
    setSaved(false);
    setError(null);
    await work().catch((failure) => {
      const body = errorBodyOf(failure);
      const advice = draft && adviceOnJson(body.detail, draft.value);
      setError({ ...body, remedy: advice ?? body.remedy });
    });
    setBusy(false);
  };
  /** Reads the key, and returns a function that shows it. */
  const fetchKey = async (): Promise<() => void> => {
    const found = isNew ? ABSENT : await read(place).catch(typeInstead);
    return () => {
      if (typeof found !== 'string') return edit(draftOf(found));
      unsaved.delete(slot);
      onOtherType(found);
    };
  };
  const load = () => attempt(async () => (await fetchKey())());
  useEffect(() => void (draft === null && load()), []);
  const isIdle = draft !== null && !isChanged(draft) && !isBusy;
  useFollowing(version, isIdle && !isNew ? fetchKey : null);
  const store = (ttl: Ttl) =>
    attempt(async () => {
      const outcome = await save(place, { ...draft!, ttl }, conflict);
      if ('theirs' in outcome) return setConflict(outcome);
      edit(draftOf(outcome));
      setSaved(true);
      if (isNew) forgetNewKey(db);
      onChange(key, true);
      if (isNew) replaceQuery({ key, new: null });
    });
  const takeTheirs = (theirs: Entry): void => {
    edit(draftOf(theirs));
    if (isNew) replaceQuery({ key, new: null });
  };
  const upload = async (file: File): Promise<void> => {
    const bytesMax = place.isDocument ? VALUE_BYTES_MAX : STRING_BYTES_MAX;
    const isTooLarge = file.size > bytesMax;
    const limit = `an upload has at most ${size(bytesMax)}`;
    setError(isTooLarge ? errorBody('VALUE_TOO_LARGE', limit) : null);
    if (!isTooLarge) edit({ ...draft!, value: new Uint8Array(await file.arrayBuffer()) });
  };
  const saveAsFile = () =>
    attempt(async () => download(key, showsStart(draft!) ? await readWhole(place) : draft!.value));
  return {
    draft,
    conflict,
    error,
    isBusy,
    isSaved,
    edit,
    load,
    store,
    takeTheirs,
    upload,
    saveAsFile,
  };
}

export function Editor(props: EditorProps) {
  const editing = useEditing(props);
  const { draft, conflict, error, isBusy, isSaved, edit } = editing;
  const { isWritable } = props;
  return (
    <>
      {error !== null && <Failure error={error} />}
      {draft === null && error === null && <Empty title="Reading…" />}
      {draft !== null && conflict !== null && (
        <fieldset class="draft" disabled={isBusy}>
          <ConflictView
            key={conflict.theirs.revision}
            draft={draft}
            conflict={conflict}
            onMine={editing.store}
            onTheirs={() => editing.takeTheirs(conflict.theirs)}
          />
        </fieldset>
      )}
      {draft !== null && conflict === null && (
        <>
          <small role="status">{summaryOf(draft, isSaved)}</small>
          <fieldset class="draft" disabled={isBusy}>
            <Value
              key={showsStart(draft)}
              value={draft.value}
              isDocument={props.place.isDocument === true && !showsStart(draft)}
              isNew={props.isNew}
              onEdit={
                isWritable && !showsStart(draft) ? (value) => edit({ ...draft, value }) : null
              }
            />
            <Expiry
              expiresAt={draft.base.expiresAt}
              ttl={draft.ttl}
              onChange={isWritable ? (ttl) => edit({ ...draft, ttl }) : null}
            />
            <Actions {...props} draft={draft} editing={editing} />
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
  const shown = size(draft.value.length);
  if (!showsStart(draft)) return `${shown} · ${stored}${state}`;
  return `${size(draft.base.cutFrom!)} · ${stored}${state} · showing the first ${shown}`;
}

function Actions(props: EditorProps & { draft: Draft; editing: ReturnType<typeof useEditing> }) {
  const { place, draft, editing, canSave, isWritable, onChange } = props;
  const exists = draft.base.revision !== 0;
  const isWorthSaving = canSave && (isChanged(draft) || !exists) && !Number.isNaN(draft.ttl);
  return (
    <div class="toolbar actions">
      {isWritable && (
        <button
          type="button"
          class="primary"
          disabled={!isWorthSaving}
          onClick={() => editing.store(draft.ttl)}
        >
          Save
        </button>
      )}
      {(exists || isChanged(draft)) && (
        <button type="button" onClick={editing.load}>
          {isChanged(draft) ? 'Discard' : 'Reload'}
        </button>
      )}
      {isWritable && <FileButton text="Upload" onFile={editing.upload} />}
      {exists && (
        <button type="button" onClick={editing.saveAsFile}>
          Download
        </button>
      )}
      {exists && isWritable && (
        <DeleteKey
          place={place}
          revision={draft.base.revision}
          onChange={onChange}
          onKept={() => isChanged(draft) || editing.load()}
        />
      )}
    </div>
  );
}
