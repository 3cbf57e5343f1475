/** An open collection: its pages, and the form for one element. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Element, ElementPage } from '../../../../src/operator/collections/types.ts';
import type { ErrorBody } from '../../../../src/operator/status/types.ts';
import { errorBodyOf } from '../../api.ts';
import { count } from '../../format.ts';
import { Empty, Failure, Segments, Turn } from '../../parts/basics.tsx';
import { Expiry } from '../controls.tsx';
import { DeleteKey } from '../delete-key.tsx';
import type { KeyViewProps } from '../key-view.ts';
import type { Ttl } from '../store.ts';
import { slotOf, unsavedEdits } from '../unsaved.ts';
import { useFollowing } from '../use-following.ts';
import { readPage, readWhole, type Start, send } from './calls.ts';
import { ElementForm, type Subject, unsavedSubject } from './form.tsx';
import { KINDS, sizeText } from './kinds.ts';
import { ElementTable, GroupTable } from './tables.tsx';

const FIRST: Start = { from: null, match: null };

/** The expiry that the user has chosen for a key. */
const unsavedTtl = unsavedEdits<Ttl>();

interface Shown {
  readonly page: ElementPage;
  readonly expiresAt: number | null;
  /** The starts of the pages up to this one. A cursor cannot go back. */
  readonly trail: readonly Start[];
}

/** While `isEditing` an element, Live does not change the page. */
function usePages({ place, version, onChange, onOtherType }: KeyViewProps, isEditing: boolean) {
  const [shown, setShown] = useState<Shown | null>(null);
  const [error, setError] = useState<ErrorBody | null>(null);
  const [isBusy, setBusy] = useState(false);
  const latest = useRef<readonly Start[]>([FIRST]);
  const attempt = async (work: () => Promise<unknown>): Promise<void> => {
    setBusy(true);
    setError(null);
    await work().catch((failure) => setError(errorBodyOf(failure)));
    setBusy(false);
  };
  /** Reads a page, and returns a function that shows it, unless the user has turned to another. */
  const fetchPage = async (trail: readonly Start[]): Promise<() => void> => {
    try {
      const page = await readPage(place, trail.at(-1)!);
      const expiresAt = page.ttlMs && Date.now() + page.ttlMs;
      return () => latest.current === trail && setShown({ page, expiresAt, trail });
    } catch (failure) {
      const { code } = errorBodyOf(failure);
      if (code !== 'NOT_FOUND' && code !== 'WRONG_TYPE') throw failure;
      return () => {
        onChange(place.key, code === 'WRONG_TYPE');
        onOtherType('string');
      };
    }
  };
  const load = async (trail: readonly Start[]): Promise<void> => {
    latest.current = trail;
    (await fetchPage(trail))();
  };
  const go = (trail: readonly Start[]) => attempt(() => load(trail));
  /** Runs a change, and shows its outcome here and in the list of keys. */
  const change = (work: () => Promise<unknown>) =>
    attempt(async () => {
      await work();
      onChange(place.key, true);
      await load(shown?.trail ?? [FIRST]);
    });
  useEffect(() => void go([FIRST]), []);
  useFollowing(version, isEditing || isBusy ? null : () => fetchPage(latest.current));
  return { shown, error, isBusy, attempt, go, change };
}

type Pages = ReturnType<typeof usePages>;

export function Collection(props: KeyViewProps) {
  const { place, isWritable, onChange } = props;
  const [subject, setSubject] = useState<Subject | null>(unsavedSubject(place));
  const pages = usePages(props, subject !== null);
  const { shown, error, isBusy, attempt, change } = pages;
  const [hasGroups, setGroups] = useState(false);
  if (shown === null)
    return error === null ? <Empty title="Reading…" /> : <Failure error={error} />;
  const { page, trail } = shown;
  const { type } = page;
  const { match } = trail.at(-1)!;
  const open = (listed: Element) =>
    attempt(async () => {
      const whole = await readWhole(place, listed, match);
      setSubject({ kind: 'element', type, match, element: { ...listed, words: whole.words } });
    });
  const reload = () => change(async () => {});
  const back = (): void => {
    setSubject(null);
    void reload();
  };
  return (
    <>
      <small role="status">
        {KINDS[type].title} · {sizeText(page)} · revision {count(page.revision)}
      </small>
      {error !== null && <Failure error={error} />}
      {subject !== null && (
        <ElementForm
          place={place}
          subject={subject}
          isWritable={isWritable}
          onSaved={back}
          onBack={back}
        />
      )}
      <fieldset class="draft" aria-busy={isBusy} hidden={subject !== null}>
        {type === 'stream' && (
          <div>
            <Segments
              label="Part of the stream"
              value={hasGroups}
              options={PARTS}
              onChange={setGroups}
            />
          </div>
        )}
        {hasGroups ? (
          <GroupTable groups={page.groups} />
        ) : (
          <>
            <Navigation shown={shown} go={pages.go} />
            <ElementTable
              key={JSON.stringify(trail.at(-1))}
              page={page}
              match={match}
              onOpen={open}
            />
          </>
        )}
        <KeyExpiry {...props} shown={shown} change={change} />
        <div class="toolbar actions">
          {isWritable && (
            <button
              type="button"
              class="primary"
              onClick={() => setSubject({ kind: 'addition', type })}
            >
              Add {KINDS[type].one}
            </button>
          )}
          <button type="button" onClick={reload}>
            Reload
          </button>
          {isWritable && (
            <DeleteKey
              place={place}
              revision={page.revision}
              along={sizeText(page)}
              onChange={onChange}
              onKept={reload}
            />
          )}
        </div>
      </fieldset>
    </>
  );
}

const PARTS = [
  [false, 'Entries'],
  [true, 'Groups'],
] as const;

const FINDING = {
  hash: 'Find fields',
  list: 'Go to an index',
  set: 'Find members',
  zset: 'Find members',
  stream: 'Go to an id',
};

/** Text without `*` or `?` is found anywhere in a name. */
function startOf({ type }: ElementPage, text: string): Start {
  if (text === '') return FIRST;
  if (type === 'list' || type === 'stream') return { from: text.trim(), match: null };
  return { from: null, match: /[*?]/.test(text) ? text : `*${text.replace(/[[\]\\]/g, '\\$&')}*` };
}

function Navigation({ shown: { page, trail }, go }: { shown: Shown; go: Pages['go'] }) {
  const [text, setText] = useState('');
  const { next, type } = page;
  const find = (wanted: string) => {
    const start = startOf(page, wanted);
    return go(start.from === null ? [start] : [FIRST, start]);
  };
  const onInput = (typed: string): void => {
    setText(typed);
    if (typed === '') void find('');
  };
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    void find(text);
  };
  const turn = (icon: 'back' | 'forward', label: string, to: readonly Start[] | null) => (
    <Turn icon={icon} label={label} onTurn={to && (() => go(to))} />
  );
  return (
    <form class="toolbar" onSubmit={onSubmit}>
      <input
        type="search"
        class="mono grow"
        aria-label={FINDING[type]}
        placeholder={FINDING[type]}
        spellcheck={false}
        autocapitalize="off"
        value={text}
        onInput={({ currentTarget }) => onInput(currentTarget.value)}
      />
      {(next !== null || trail.length > 1) && (
        <div class="pager">
          <small>Page {count(trail.length)}</small>
          {turn('back', 'Previous elements', trail.length > 1 ? trail.slice(0, -1) : null)}
          {turn(
            'forward',
            'Next elements',
            next === null ? null : [...trail, { ...trail.at(-1)!, from: next }],
          )}
        </div>
      )}
    </form>
  );
}

function KeyExpiry(props: KeyViewProps & { shown: Shown; change: Pages['change'] }) {
  const { place, isWritable, shown, change } = props;
  const slot = slotOf(place);
  const stored = shown.expiresAt === null ? null : 'keep';
  const [chosen, setChosen] = useState(unsavedTtl.get(slot));
  const ttl = chosen === undefined ? stored : chosen;
  const choose = (next: Ttl | undefined): void => {
    if (next === undefined || next === stored) unsavedTtl.delete(slot);
    else unsavedTtl.set(slot, next);
    setChosen(unsavedTtl.get(slot));
  };
  const store = async (ttlMs: number | null): Promise<void> => {
    await send(place, { op: 'expire', ttlMs });
    choose(undefined);
  };
  return (
    <div class="toolbar">
      <Expiry expiresAt={shown.expiresAt} ttl={ttl} onChange={isWritable ? choose : null} />
      {ttl !== stored && ttl !== 'keep' && (
        <button type="button" disabled={Number.isNaN(ttl)} onClick={() => change(() => store(ttl))}>
          Save expiry
        </button>
      )}
    </div>
  );
}
