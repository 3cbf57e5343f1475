/** An open collection: its pages, and the form for one element. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Element, ElementPage } from '../../../../src/operator/collections/types.ts';
import type { ErrorBody } from '../../../../src/operator/status/types.ts';
import { errorBodyOf } from '../../api.ts';
import { count } from '../../format.ts';
import { Empty, Failure, Segments, Turn } from '../../parts/basics.tsx';
import { replaceQuery } from '../../route.ts';
import { DeleteButton, Expiry } from '../controls.tsx';
import { shownKey } from '../names.ts';
import { type Place, removeUnchanged, type Ttl } from '../store.ts';
import { readPage, readWhole, type Start, send } from './calls.ts';
import { ElementForm, type Subject, unsavedSubject } from './form.tsx';
import { KINDS, sizeText } from './kinds.ts';
import { ElementTable, GroupTable } from './tables.tsx';

const FIRST: Start = { from: null, match: null };

interface CollectionProps {
  readonly place: Place;
  readonly onChange: (key: string, exists: boolean) => void;
  /** The key holds no collection any more. */
  readonly onString: () => void;
}

interface Shown {
  readonly page: ElementPage;
  readonly expiresAt: number | null;
  /** The starts of the pages up to this one. A cursor cannot go back. */
  readonly trail: readonly Start[];
}

function usePages({ place, onChange, onString }: CollectionProps) {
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
  const load = async (trail: readonly Start[]): Promise<void> => {
    latest.current = trail;
    try {
      const page = await readPage(place, trail.at(-1)!);
      if (latest.current !== trail) return;
      setShown({ page, expiresAt: page.ttlMs && Date.now() + page.ttlMs, trail });
    } catch (failure) {
      const { code } = errorBodyOf(failure);
      if (code !== 'NOT_FOUND' && code !== 'WRONG_TYPE') throw failure;
      onChange(place.key, code === 'WRONG_TYPE');
      onString();
    }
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
  return { shown, error, isBusy, attempt, go, change };
}

type Pages = ReturnType<typeof usePages>;

export function Collection(props: CollectionProps) {
  const { place, onChange } = props;
  const pages = usePages(props);
  const { shown, error, isBusy, attempt, change } = pages;
  const [subject, setSubject] = useState<Subject | null>(unsavedSubject(place));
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
  const erase = () =>
    attempt(async () => {
      await removeUnchanged(place, page.revision);
      onChange(place.key, false);
      replaceQuery({ key: null });
    });
  const back = (): void => {
    setSubject(null);
    void change(async () => {});
  };
  return (
    <>
      <small role="status">
        {KINDS[type].title} · {sizeText(page)} · revision {count(page.revision)}
      </small>
      {error !== null && <Failure error={error} />}
      {subject !== null && (
        <ElementForm place={place} subject={subject} onSaved={back} onBack={back} />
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
        <KeyExpiry key={page.revision} place={place} shown={shown} change={change} />
        <div class="toolbar actions">
          <button
            type="button"
            class="primary"
            onClick={() => setSubject({ kind: 'addition', type })}
          >
            Add {KINDS[type].one}
          </button>
          <button type="button" onClick={() => change(async () => {})}>
            Reload
          </button>
          <DeleteButton
            what="key"
            name={shownKey(place.key)}
            along={sizeText(page)}
            onDelete={erase}
          />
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

function KeyExpiry(props: { place: Place; shown: Shown; change: Pages['change'] }) {
  const { place, shown, change } = props;
  const stored = shown.expiresAt === null ? null : 'keep';
  const [ttl, setTtl] = useState<Ttl>(stored);
  return (
    <div class="toolbar">
      <Expiry expiresAt={shown.expiresAt} ttl={ttl} onChange={setTtl} />
      {ttl !== stored && ttl !== 'keep' && (
        <button
          type="button"
          disabled={Number.isNaN(ttl)}
          onClick={() => change(() => send(place, { op: 'expire', ttlMs: ttl }))}
        >
          Save expiry
        </button>
      )}
    </div>
  );
}
