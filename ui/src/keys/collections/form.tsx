/** One element: a stored one, a further one, or the first one of a new key. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { VALUE_BYTES_MAX } from '../../../../src/core/types.ts';
import type {
  CollectionType,
  Element,
  ElementChange,
} from '../../../../src/operator/collections/types.ts';
import { errorBody } from '../../../../src/operator/http/answer.ts';
import type { ErrorBody } from '../../../../src/operator/status/types.ts';
import { errorBodyOf } from '../../api.ts';
import { capital, size } from '../../format.ts';
import { Failure, FileButton } from '../../parts/basics.tsx';
import { DeleteButton, download, Expiry } from '../controls.tsx';
import type { Place } from '../store.ts';
import { newKeySlot, slotOf, unsavedEdits } from '../unsaved.ts';
import { send } from './calls.ts';
import { type Draft, Fields } from './fields.tsx';
import { KINDS } from './kinds.ts';
import { base64Of, bytesOf, shownWord } from './words.ts';

export type Subject = { readonly type: CollectionType } & (
  | { readonly kind: 'element'; readonly element: Element; readonly match: string | null }
  | { readonly kind: 'addition' }
  | { readonly kind: 'key'; readonly canSave: boolean }
);

const unsaved = unsavedEdits<{ readonly subject: Subject; readonly draft: Draft }>();

/** What the user was editing in this key. */
export const unsavedSubject = (place: Place): Subject | null =>
  unsaved.get(slotOf(place))?.subject ?? null;

const NOTHING = new Uint8Array(0);

function draftOf(subject: Subject): Draft {
  const hasPairs = subject.type === 'hash' || subject.type === 'stream';
  const element = subject.kind === 'element' ? subject.element : null;
  return {
    words: element?.words.map(bytesOf) ?? (hasPairs ? [NOTHING, NOTHING] : [NOTHING]),
    shown: hasPairs ? 1 : 0,
    score: element?.score ?? '0',
    id: '',
    atHead: false,
    ttl: null,
  };
}

function changeOf(subject: Subject, draft: Draft): ElementChange {
  const { atHead, id, ttl } = draft;
  const content = { words: draft.words.map(base64Of), score: draft.score.trim() };
  if (subject.kind === 'element') {
    const { ref, digest } = subject.element;
    return { op: 'replace', ref, digest, ...content };
  }
  const create = subject.kind === 'key' ? { create: { ttlMs: ttl as number | null } } : {};
  return { op: 'add', type: subject.type, ...content, atHead, id: id.trim() || '*', ...create };
}

interface FormProps {
  readonly place: Place;
  readonly subject: Subject;
  readonly isWritable: boolean;
  readonly onSaved: () => void;
  readonly onBack?: () => void;
}

function useForm({ place, subject, onSaved, onBack }: FormProps) {
  const slot = subject.kind === 'key' ? newKeySlot(place.db, subject.type) : slotOf(place);
  const [draft, setDraft] = useState(() => unsaved.get(slot)?.draft ?? draftOf(subject));
  const [error, setError] = useState<ErrorBody | null>(null);
  const [isBusy, setBusy] = useState(false);
  const edit = (changes: Partial<Draft>): void => {
    const next = { ...draft, ...changes };
    const isOnlyView = Object.keys(changes).every((name) => name === 'shown');
    if (!isOnlyView) unsaved.set(slot, { subject, draft: next });
    setDraft(next);
  };
  const apply = async (change: ElementChange): Promise<void> => {
    setBusy(true);
    setError(null);
    try {
      await send(place, change, subject.kind === 'element' ? subject.match : null);
      unsaved.delete(slot);
      onSaved();
    } catch (failure) {
      const body = errorBodyOf(failure);
      const remedy = change.op === 'remove' ? NOT_DELETED : NOT_SAVED;
      setError(body.code === 'CONDITION_FAILED' ? { ...body, remedy } : body);
      setBusy(false);
    }
  };
  const upload = async (file: File): Promise<void> => {
    const isTooLarge = file.size > VALUE_BYTES_MAX;
    setError(isTooLarge ? errorBody('VALUE_TOO_LARGE', 'an element has at most 8 MiB') : null);
    if (isTooLarge) return;
    edit({ words: draft.words.with(draft.shown, new Uint8Array(await file.arrayBuffer())) });
  };
  const discard = (): void => {
    unsaved.delete(slot);
    setDraft(draftOf(subject));
    onBack?.();
  };
  return { draft, error, isBusy, isChanged: unsaved.has(slot), edit, apply, upload, discard };
}

const NOT_SAVED = 'Your change was not applied. Adjust it, or go back to see what is stored.';
const NOT_DELETED = 'It was not deleted. Go back to see what is stored, and delete it from there.';

export function ElementForm(props: FormProps) {
  const { place, subject, isWritable, onBack } = props;
  const { draft, error, isBusy, isChanged, edit, apply, upload, discard } = useForm(props);
  const { type, kind } = subject;
  const element = kind === 'element' ? subject.element : null;
  const isEntry = type === 'stream' && element !== null;
  // The page has only the start of such a word, which must never be written.
  const isCut = element?.words.some(({ bytes }) => bytes > VALUE_BYTES_MAX) === true;
  const isFixed = isEntry || isCut || !isWritable;
  const isReady =
    kind === 'key' ? subject.canSave && !Number.isNaN(draft.ttl) : element === null || isChanged;
  const heading = useRef<HTMLHeadingElement>(null);
  useLayoutEffect(() => void (kind !== 'key' && heading.current?.focus()), []);
  const value = draft.words[draft.shown]!;
  const bytes = isCut ? element.words[draft.shown]!.bytes : value.length;
  return (
    <>
      {error !== null && <Failure error={error} />}
      <fieldset class="draft" disabled={isBusy}>
        <div class="card-head">
          <h3 ref={heading} tabIndex={-1}>
            {titleOf(subject)}
          </h3>
          <small>
            {size(bytes)}
            {bytes > value.length && ` · showing the first ${size(value.length)}`}
            {isChanged && ' · not saved'}
          </small>
        </div>
        <Fields
          type={type}
          isStored={element !== null}
          isFixed={isFixed}
          draft={draft}
          edit={edit}
        />
        {kind === 'key' && (
          <Expiry expiresAt={null} ttl={draft.ttl} onChange={(ttl) => edit({ ttl })} />
        )}
        <div class="toolbar actions">
          {!isFixed && (
            <button
              type="button"
              class="primary"
              disabled={!isReady}
              onClick={() => apply(changeOf(subject, draft))}
            >
              Save
            </button>
          )}
          {(isChanged || onBack !== undefined) && (
            <button type="button" onClick={discard}>
              {isChanged ? 'Discard' : 'Back'}
            </button>
          )}
          {!isFixed && <FileButton text="Upload" onFile={upload} />}
          {element !== null && bytes === value.length && (
            <button type="button" onClick={() => download(place.key, value)}>
              Download
            </button>
          )}
          {element !== null && isWritable && (
            <DeleteButton
              what={KINDS[type].one}
              name={isEntry ? element.position! : shownWord(element.words[0]!)}
              onDelete={() => apply({ op: 'remove', ref: element.ref, digest: element.digest })}
            />
          )}
        </div>
      </fieldset>
    </>
  );
}

function titleOf(subject: Subject): string {
  const { one } = KINDS[subject.type];
  if (subject.kind !== 'element') return `${subject.kind === 'key' ? 'First' : 'New'} ${one}`;
  const { position } = subject.element;
  return capital(subject.type === 'zset' || position === null ? one : `${one} ${position}`);
}
