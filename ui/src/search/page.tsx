/** The search indexes, and a query on the chosen one. It only reads. */
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import {
  MATCHES_PER_PAGE,
  type SearchIndex,
  type SearchIndexes,
} from '../../../src/operator/search/types.ts';
import { count, size } from '../format.ts';
import { canonicalKey, shownKey } from '../keys/names.ts';
import type { PageProps } from '../page-props.ts';
import { Card, Empty, Failure, Head, Notice, Scroll } from '../parts/basics.tsx';
import { linkTo, replaceQuery, route } from '../route.ts';
import { useAnswer } from '../use-answer.ts';
import { Query } from './query.tsx';

const REFRESH_MS = 3000;

export function SearchPage({ query }: PageProps) {
  const { body, error } = useAnswer<SearchIndexes>('search', REFRESH_MS);
  const asked = query.get('index');
  const name = asked === null ? body?.indexes[0]?.name : canonicalKey(asked);
  const chosen = body?.indexes.find((index) => index.name === name);
  // The link names the index, so that a query does not move to another one when this one is dropped.
  useEffect(() => {
    const { page, query: now } = route.get();
    if (page === 'search' && !now.has('index') && name !== undefined) replaceQuery({ index: name });
  }, [query, name]);
  const page = Math.max(0, Math.floor(Number(query.get('from')) / MATCHES_PER_PAGE) || 0);
  return (
    <div class="search">
      {error !== null && <Failure error={error} />}
      {body !== null && <Indexes indexes={body.indexes} chosen={chosen} />}
      {body !== null && name !== undefined && chosen === undefined && (
        <Notice tone="warn" title={`No such index: ${shownKey(name)}`}>
          It was dropped, has another name, or covers no key that you may read.
        </Notice>
      )}
      {chosen !== undefined && (
        <Query key={chosen.name} index={chosen} text={query.get('query') ?? ''} page={page} />
      )}
    </div>
  );
}

function Indexes(props: { indexes: readonly SearchIndex[]; chosen: SearchIndex | undefined }) {
  const { indexes, chosen } = props;
  const chosenRow = useRef<HTMLTableRowElement>(null);
  useLayoutEffect(() => chosenRow.current?.scrollIntoView({ block: 'nearest' }), [chosen?.name]);
  if (indexes.length === 0) {
    return (
      <Empty title="No search index">
        A program creates one with <code>FT.CREATE</code>, and so can the console.
      </Empty>
    );
  }
  return (
    <Card title="Indexes" aside={<small>{count(indexes.length)}</small>}>
      <Scroll title="Table of indexes" class="long indexes">
        <table class="figures">
          <Head columns={['Name', 'Keys', 'Documents', 'Left out', 'Memory', 'Built']} />
          <tbody>
            {indexes.map((index) => (
              <tr key={index.name} ref={index === chosen ? chosenRow : null}>
                <th scope="row" class="mono">
                  <a href={linkTo('search', { index: index.name })} aria-current={index === chosen}>
                    {shownKey(index.name)}
                  </a>
                </th>
                <td class="mono">
                  {index.prefixes.map((prefix) => `${prefix && shownKey(prefix)}*`).join(' ')}{' '}
                  <small>{index.keyType}</small>
                </td>
                <Figures figures={index.figures} />
                <td>{Math.floor(100 * index.builtShare)} %</td>
              </tr>
            ))}
          </tbody>
        </table>
      </Scroll>
    </Card>
  );
}

function Figures({ figures }: Pick<SearchIndex, 'figures'>) {
  if (figures === null) {
    return (
      <td colSpan={3}>
        <small>You may read only some of its keys</small>
      </td>
    );
  }
  return (
    <>
      <td>{count(figures.documents)}</td>
      <td title="Keys with a value of the wrong type, or with one that is too large for the index">
        {count(figures.failures)}
      </td>
      <td>{size(figures.bytes)}</td>
    </>
  );
}
