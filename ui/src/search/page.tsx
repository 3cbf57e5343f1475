/** The search indexes, and a query on the chosen one. It only reads. */
import { useState } from 'preact/hooks';
import {
  MATCHES_PER_PAGE,
  type SearchIndex,
  type SearchIndexes,
  type SearchMatches,
} from '../../../src/operator/search/types.ts';
import { count, NONE, plural, size, visible } from '../format.ts';
import { KeyLink } from '../keys/key-link.tsx';
import { shownKey } from '../keys/names.ts';
import type { PageProps } from '../page-props.ts';
import { Card, Empty, Failure, Head, Pager, Scroll } from '../parts/basics.tsx';
import { linkTo, replaceQuery } from '../route.ts';
import { useAnswer } from '../use-answer.ts';

const REFRESH_MS = 3000;

export function SearchPage({ query }: PageProps) {
  const { body, error } = useAnswer<SearchIndexes>('search', REFRESH_MS);
  const chosen = body?.indexes.find(({ name }) => name === query.get('index')) ?? body?.indexes[0];
  return (
    <div class="search">
      {error !== null && <Failure error={error} />}
      {body !== null && <Indexes indexes={body.indexes} chosen={chosen} />}
      {chosen !== undefined && (
        <Query
          key={chosen.name}
          index={chosen}
          text={query.get('query') ?? '*'}
          from={Math.max(0, Number.parseInt(query.get('from') ?? '', 10) || 0)}
        />
      )}
    </div>
  );
}

function Indexes(props: { indexes: readonly SearchIndex[]; chosen: SearchIndex | undefined }) {
  const { indexes, chosen } = props;
  if (indexes.length === 0) {
    return (
      <Empty title="No search index">
        A program creates one with <code>FT.CREATE</code>, and so can the console.
      </Empty>
    );
  }
  return (
    <Card title="Indexes">
      <Scroll title="Table of indexes">
        <table class="figures">
          <Head columns={['Name', 'Keys', 'Documents', 'Left out', 'Memory', 'Built']} />
          <tbody>
            {indexes.map((index) => (
              <tr key={index.name}>
                <th scope="row" class="mono">
                  <a href={linkTo('search', { index: index.name })} aria-current={index === chosen}>
                    {shownKey(index.name)}
                  </a>
                </th>
                <td class="mono">
                  {index.prefixes.map((prefix) => `${prefix && shownKey(prefix)}*`).join(' ')}{' '}
                  <small>{index.keyType}</small>
                </td>
                <td>{count(index.documents)}</td>
                <td title="Keys with a value of the wrong type">{count(index.failures)}</td>
                <td>{size(index.bytes)}</td>
                <td>{Math.floor(100 * index.builtShare)} %</td>
              </tr>
            ))}
          </tbody>
        </table>
      </Scroll>
    </Card>
  );
}

function Query({ index, text, from }: { index: SearchIndex; text: string; from: number }) {
  const [typed, setTyped] = useState(text);
  const path = `search?index=${index.name}&${new URLSearchParams({ query: text, from: `${from}` })}`;
  const { body, error, reload } = useAnswer<SearchMatches>(path, null);
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    replaceQuery({ index: index.name, query: typed.trim() || null, from: null });
    reload();
  };
  const onPage = (page: number): void => replaceQuery({ from: `${page * MATCHES_PER_PAGE}` });
  return (
    <Card title={`Query ${shownKey(index.name)}`}>
      <p class="toolbar">
        {index.attributes.map(({ name, identifier, type }) => (
          <span key={name} class="tag mono" title={visible(identifier)}>
            @{visible(name)} {type.toLowerCase()}
          </span>
        ))}
      </p>
      <form class="toolbar" onSubmit={onSubmit}>
        <input
          type="search"
          class="mono grow"
          aria-label="Query"
          placeholder="word @tag:{a|b} @number:[1 5]"
          spellcheck={false}
          autocapitalize="off"
          value={typed}
          onInput={({ currentTarget }) => setTyped(currentTarget.value)}
        />
        <button type="submit" class="primary">
          Search
        </button>
      </form>
      {error !== null && <Failure error={error} />}
      {error === null && body !== null && <Matches page={body} from={from} onPage={onPage} />}
    </Card>
  );
}

function Matches(props: { page: SearchMatches; from: number; onPage: (page: number) => void }) {
  const { total, columns, matches } = props.page;
  if (total === 0) return <Empty title="No document matches" />;
  return (
    <>
      <div class="card-head">
        <small role="status">{plural(total, 'match', 'matches')}</small>
        {total > MATCHES_PER_PAGE && (
          <Pager first={props.from} size={MATCHES_PER_PAGE} total={total} onPage={props.onPage} />
        )}
      </div>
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
                  <td key={columns[at]}>{value === null ? NONE : shownKey(value)}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </Scroll>
    </>
  );
}
