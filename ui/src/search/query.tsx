/** A query on one index, and a page of its matches. The link holds both, so Back restores them. */
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import {
  MATCHES_PER_PAGE,
  type SearchIndex,
  type SearchMatches,
} from '../../../src/operator/search/types.ts';
import { NONE, plural, visible } from '../format.ts';
import { shownWord } from '../keys/collections/words.ts';
import { KeyLink } from '../keys/key-link.tsx';
import { shownKey } from '../keys/names.ts';
import { Card, Empty, Failure, Head, Pager, Scroll } from '../parts/basics.tsx';
import { linkWith, replaceQuery } from '../route.ts';
import { useAnswer } from '../use-answer.ts';
import { exampleOf, isAboutBuild, withAdvice } from './advice.ts';

interface QueryProps {
  readonly index: SearchIndex;
  /** An empty query finds all documents. */
  readonly text: string;
  readonly page: number;
}

interface Found extends SearchMatches {
  readonly text: string;
  readonly page: number;
}

const turnTo = (page: number): void => replaceQuery({ from: `${page * MATCHES_PER_PAGE}` });

/** While another page of the same query loads, `found` is the last one, so the pager keeps the focus. */
function useMatches({ index, text, page }: QueryProps) {
  const asked = new URLSearchParams({ query: text || '*', from: `${page * MATCHES_PER_PAGE}` });
  const answer = useAnswer<SearchMatches>(`search?index=${index.name}&${asked}`, null);
  const { body, isPending } = answer;
  const lastPage = Math.max(0, Math.ceil((body?.total ?? 0) / MATCHES_PER_PAGE) - 1);
  const isPastEnd = body !== null && page > lastPage;
  useEffect(() => void (isPastEnd && turnTo(lastPage)), [body]);
  const found = useRef<Found | null>(null);
  const error = isPending ? null : answer.error;
  // Each new list of the indexes repeats a query that the build has refused.
  useEffect(() => void (error !== null && isAboutBuild(error.detail) && answer.reload()), [index]);
  if (error !== null || found.current?.text !== text) found.current = null;
  if (answer.error === null && body !== null && !isPastEnd) found.current = { ...body, text, page };
  return { found: found.current, error, isBusy: isPending || isPastEnd, reload: answer.reload };
}

export function Query(props: QueryProps) {
  const { index, text, page } = props;
  const [typed, setTyped] = useState(text);
  useLayoutEffect(() => setTyped(text), [text]);
  const { found, error, isBusy, reload } = useMatches(props);
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    const next = typed.trim();
    if (next === text && page === 0) reload();
    else location.hash = linkWith({ index: index.name, query: next || null, from: null });
  };
  return (
    <Card title={`Query ${shownKey(index.name)}`}>
      <form class="toolbar" onSubmit={onSubmit}>
        <input
          type="search"
          class="mono grow"
          aria-label="Query"
          aria-describedby="attributes"
          placeholder="Words, or conditions like those below"
          spellcheck={false}
          autocapitalize="off"
          value={typed}
          onInput={({ currentTarget }) => setTyped(currentTarget.value)}
        />
        <button type="submit" class="primary">
          Search
        </button>
      </form>
      <p id="attributes" class="toolbar">
        {index.attributes.map((attribute) => (
          <span
            key={attribute.name}
            class="tag mono"
            title={`${attribute.type} from ${visible(attribute.identifier)}`}
          >
            {exampleOf(attribute)}
          </span>
        ))}
      </p>
      {error !== null && <Failure error={withAdvice(error, text, index.attributes)} />}
      <div class="card-head">
        <small role="status">
          {isBusy ? 'Searching…' : found && plural(found.total, 'match', 'matches')}
        </small>
        {found !== null && found.total > MATCHES_PER_PAGE && (
          <Pager
            first={found.page * MATCHES_PER_PAGE}
            size={MATCHES_PER_PAGE}
            total={found.total}
            onPage={turnTo}
          />
        )}
      </div>
      {found !== null && <Matches found={found} />}
    </Card>
  );
}

function Matches({ found: { total, columns, matches } }: { found: SearchMatches }) {
  if (total === 0) return <Empty title="No document matches" />;
  return (
    <Scroll title="Table of matches">
      <table class="figures matches">
        <Head columns={['Key', ...columns.map(visible)]} />
        <tbody>
          {matches.map(({ key, values }) => (
            <tr key={key}>
              <th scope="row" class="mono">
                <KeyLink to={{ db: 0, key, isCut: false }} />
              </th>
              {values.map((value, at) => (
                <td key={columns[at]}>{value === null ? NONE : shownWord(value)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </Scroll>
  );
}
