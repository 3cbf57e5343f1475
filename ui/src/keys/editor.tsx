/** Edits one key. A change applies only to the revision that the user saw. */
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import { errorBody } from '../../../src/runtime/api/answer.ts';
import type { ErrorBody } from '../../../src/runtime/api/types.ts';
import { errorBodyOf } from '../api.ts';
import { count, duration, size } from '../format.ts';
import { Empty, Failure, FileButton, Notice, Select } from '../parts/basics.tsx';
import { linkWith, replaceQuery } from '../route.ts';
import { plainKey, shownKey, typedKey } from './names.ts';
import { ABSENT, type Bytes, type Entry, read, remove, type Ttl, write } from './store.ts';
import { Preview, Value } from './value.tsx';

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

/** Edits that are not saved yet, by database and key. They survive a visit to another key or page. */
const unsaved = new Map<string, Draft>();
addEventListener('beforeunload', (event) => unsaved.size > 0 && event.preventDefault());

interface EditorProps {
  readonly db: number;
  /** Null: a new key, which the user names. */
  readonly name: string | null;
  readonly prefix: string;
  readonly onChange: (key: string, exists: boolean) => void;
}

function useEditing({ db, name, onChange }: EditorProps, key: string) {
  const place = { db, key };
  const slot = JSON.stringify([db, name]);
  const [draft, setDraft] = useState(unsaved.get(slot) ?? (name === null ? draftOf(ABSENT) : null));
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
    const result = await work().catch((failure) => setError(errorBodyOf(failure)));
    setState(result === 'saved' ? result : 'idle');
  };
  const load = () => attempt(async () => edit(draftOf(name === null ? ABSENT : await read(place))));
  useEffect(() => void (draft === null && load()), []);
  const save = ({ revision, expiresAt: kept }: Entry) =>
    attempt(async () => {
      const { value, ttl } = draft!;
      const saved = await write(place, revision, value, ttl);
      if (saved === null) return setConflict(await read(place));
      const expiresAt = ttl === 'keep' ? kept : ttl && Date.now() + ttl;
      edit(draftOf({ value, revision: saved, expiresAt }));
      onChange(key, true);
      if (name === null) replaceQuery({ key, new: null });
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
    if (name === null) replaceQuery({ key, new: null });
  };
  const upload = async (file: File): Promise<void> => {
    const isTooLarge = file.size > VALUE_BYTES_MAX;
    setError(isTooLarge ? errorBody('VALUE_TOO_LARGE', 'a value has at most 8 MiB') : null);
    if (!isTooLarge) edit({ ...draft!, value: new Uint8Array(await file.arrayBuffer()) });
  };
  return { draft, conflict, error, state, edit, load, save, erase, takeTheirs, upload };
}

export function Editor(props: EditorProps) {
  const { name, prefix } = props;
  const [typed, setTyped] = useState(plainKey(prefix));
  const key = name ?? typedKey(typed);
  const editing = useEditing(props, key);
  const { draft, conflict, error, state, edit } = editing;
  const nameField = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => nameField.current?.focus(), [name]);
  return (
    <>
      <div class="editor-head">
        {name === null ? (
          <input
            ref={nameField}
            class="mono grow"
            aria-label="Name of the new key"
            placeholder="Name of the new key"
            spellcheck={false}
            value={typed}
            onInput={({ currentTarget }) => setTyped(currentTarget.value)}
          />
        ) : (
          <h2 class="mono">{shownKey(name)}</h2>
        )}
        <a class="button" href={linkWith({ key: null, new: null })}>
          Close
        </a>
      </div>
      {error !== null && <Failure error={error} />}
      {draft === null && error === null && <Empty title="Reading…" />}
      {draft !== null && conflict !== null && (
        <Conflict
          draft={draft}
          theirs={conflict}
          onMine={() => editing.save(conflict)}
          onTheirs={() => editing.takeTheirs(conflict)}
        />
      )}
      {draft !== null && conflict === null && (
        <>
          <small role="status">{summaryOf(draft, state === 'saved')}</small>
          <fieldset class="draft" disabled={state === 'busy'}>
            <Value value={draft.value} onEdit={(value) => edit({ ...draft, value })} />
            <Expiry
              key={draft.base.revision}
              draft={draft}
              onChange={(ttl) => edit({ ...draft, ttl })}
            />
            <Actions
              name={key}
              draft={draft}
              editing={editing}
              canSave={name !== null || typed !== ''}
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
  const question = useRef<HTMLDialogElement>(null);
  const exists = draft.base.revision !== 0;
  const isWorthSaving = canSave && (isChanged(draft) || !exists) && !Number.isNaN(draft.ttl);
  const answer = (isYes: boolean) => () => {
    question.current?.close();
    if (isYes) void editing.erase();
  };
  return (
    <div class="toolbar actions">
      <button
        type="button"
        class="primary"
        disabled={!isWorthSaving}
        onClick={() => editing.save(draft.base)}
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
          <button type="button" class="risky" onClick={() => question.current?.showModal()}>
            Delete
          </button>
        </>
      )}
      <dialog ref={question} class="card" aria-label="Delete this key?">
        <strong>Delete this key?</strong>
        <p class="mono">{shownKey(name)}</p>
        <small>It is deleted on every node. This cannot be undone.</small>
        <div class="toolbar">
          <button type="button" onClick={answer(false)}>
            Cancel
          </button>
          <button type="button" class="danger" onClick={answer(true)}>
            Delete the key
          </button>
        </div>
      </dialog>
    </div>
  );
}

function download(key: string, value: Bytes): void {
  const href = URL.createObjectURL(new Blob([value], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), {
    href,
    download: key.slice(0, 100) || 'value',
  }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

const UNITS = [
  [1000, 'Expires in seconds'],
  [60_000, 'Expires in minutes'],
  [3_600_000, 'Expires in hours'],
  [86_400_000, 'Expires in days'],
] as const;

/** An amount that is not positive gives NaN, which cannot be saved. */
function Expiry({
  draft: { base, ttl },
  onChange,
}: {
  draft: Draft;
  onChange: (ttl: Ttl) => void;
}) {
  const [unit, setUnit] = useState(1000);
  const [amount, setAmount] = useState(typeof ttl === 'number' ? `${ttl / 1000}` : '60');
  const set = (nextUnit: number, nextAmount: string): void => {
    setUnit(nextUnit);
    setAmount(nextAmount);
    onChange(Number(nextAmount) > 0 ? Math.ceil(Number(nextAmount) * nextUnit) : Number.NaN);
  };
  const left = (base.expiresAt ?? 0) - Date.now();
  const kept =
    base.expiresAt === null
      ? []
      : [['keep', left > 0 ? `Expires in ${duration(left)}` : 'Has expired'] as const];
  return (
    <div class="toolbar">
      <Select<Ttl>
        label="Time to live"
        value={typeof ttl === 'number' ? unit : ttl}
        options={[...kept, [null, 'Never expires'], ...UNITS]}
        onChange={(next) => (typeof next === 'number' ? set(next, amount) : onChange(next))}
      />
      {typeof ttl === 'number' && (
        <input
          type="number"
          class="seed"
          aria-label="Amount of time"
          aria-invalid={Number.isNaN(ttl)}
          min="0"
          step="any"
          value={amount}
          onInput={({ currentTarget }) => set(unit, currentTarget.value)}
        />
      )}
    </div>
  );
}

function Conflict(props: {
  draft: Draft;
  theirs: Entry;
  onMine: () => void;
  onTheirs: () => void;
}) {
  const { draft, theirs, onMine, onTheirs } = props;
  const isGone = theirs.revision === 0;
  const change = isGone ? 'was deleted or has expired' : 'was changed';
  const title =
    draft.base.revision === 0
      ? 'This key exists already'
      : `This key ${change} since you opened it`;
  return (
    <>
      <Notice tone="warn" title={title}>
        Your change was not applied. Choose what the key should hold.
      </Notice>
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
        <button type="button" onClick={onMine}>
          Save mine
        </button>
        <button type="button" onClick={onTheirs}>
          Discard mine
        </button>
      </div>
    </>
  );
}
