/** The keys of etcd's API, and the history of the chosen one. It only reads. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { EtcdHistory, EtcdKeys, EtcdVersion } from '../../../src/operator/etcd/types.ts';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import { callJson, errorBodyOf } from '../api.ts';
import { count, plural } from '../format.ts';
import { plainKey, shownKey, typedKey } from '../keys/names.ts';
import { Value } from '../keys/value.tsx';
import type { PageProps } from '../page-props.ts';
import { Card, Empty, Failure } from '../parts/basics.tsx';
import { linkWith, replaceQuery } from '../route.ts';

/** The last answer stays until the next arrives. A new `round` asks again. */
function useAnswer<Body>(path: string, round: number): { body?: Body; error?: ErrorBody } {
  const [answer, setAnswer] = useState({});
  useEffect(() => {
    let isWanted = true;
    void callJson<Body>(path)
      .then(
        (body) => ({ body }),
        (failure) => ({ error: errorBodyOf(failure) }),
      )
      .then((next) => isWanted && setAnswer(next));
    return () => {
      isWanted = false;
    };
  }, [path, round]);
  return answer;
}

export function EtcdPage({ query }: PageProps) {
  const [prefix, after, key] = [query.get('prefix') ?? '', query.get('after'), query.get('key')];
  const [round, setRound] = useState(0);
  const path = `etcd/keys?prefix=${prefix}${after === null ? '' : `&after=${after}`}`;
  const { body, error } = useAnswer<EtcdKeys>(path, round);
  return (
    <>
      <div class="toolbar">
        <input
          type="search"
          class="mono grow"
          aria-label="Prefix"
          placeholder="Prefix"
          spellcheck={false}
          autocapitalize="off"
          value={plainKey(prefix)}
          onInput={({ currentTarget }) =>
            replaceQuery({ prefix: typedKey(currentTarget.value), after: null })
          }
        />
        <button type="button" onClick={() => setRound(round + 1)}>
          Refresh
        </button>
      </div>
      {error !== undefined && <Failure error={error} />}
      <div class="etcd">
        {body !== undefined && <List page={body} current={key} isFirst={after === null} />}
        {key !== null && (
          <History key={key} name={key} from={query.get('revision')} round={round} />
        )}
      </div>
    </>
  );
}

function List({
  page,
  current,
  isFirst,
}: {
  page: EtcdKeys;
  current: string | null;
  isFirst: boolean;
}) {
  const { keys, revision } = page;
  const total = isFirst ? plural(page.count, 'key') : `${count(page.count)} more`;
  return (
    <Card
      title="Keys"
      aside={
        <small>
          {total} at revision {revision}
        </small>
      }
    >
      {keys.length === 0 && (
        <Empty title="No keys">etcd's clients have stored none with this prefix.</Empty>
      )}
      <ul class="rows">
        {keys.map(({ key, version }) => (
          <li key={key}>
            <a href={linkWith({ key, revision: null })} aria-current={key === current}>
              <span>{shownKey(key)}</span>
              <small>v{version}</small>
            </a>
          </li>
        ))}
      </ul>
      <div class="toolbar">
        {!isFirst && <a href={linkWith({ after: null })}>First keys</a>}
        {page.count > keys.length && <a href={linkWith({ after: keys.at(-1)!.key })}>Next keys</a>}
      </div>
    </Card>
  );
}

function History({ name, from, round }: { name: string; from: string | null; round: number }) {
  const { body, error } = useAnswer<EtcdHistory>(
    `etcd/history?key=${name}&revision=${from ?? 0}`,
    round,
  );
  const [chosen, choose] = useState(0);
  const shown = body?.versions.find(({ revision }) => revision === chosen) ?? body?.versions[0];
  return (
    <section class="card" aria-label="History">
      <div class="editor-head">
        <h2 class="mono">{shownKey(name)}</h2>
      </div>
      {error !== undefined && <Failure error={error} />}
      <div class="toolbar">
        {from !== null && <a href={linkWith({ revision: null })}>Newest versions</a>}
        {body?.versions.map(({ revision, version }) => (
          <button
            key={revision}
            type="button"
            aria-pressed={revision === shown?.revision}
            onClick={() => choose(revision)}
          >
            v{version}
          </button>
        ))}
        {body !== undefined && body.older !== null && (
          <a href={linkWith({ revision: `${body.older}` })}>Older versions</a>
        )}
        {body?.isCompacted === true && <small>A compaction has removed the older versions.</small>}
      </div>
      {shown !== undefined && <Version key={shown.revision} shown={shown} />}
    </section>
  );
}

function Version({ shown: { revision, version, lease, value } }: { shown: EtcdVersion }) {
  const bytes = useMemo(
    () => Uint8Array.from(atob(value), (letter) => letter.charCodeAt(0)),
    [value],
  );
  return (
    <>
      <small>
        Version {version}, written at revision {revision}
        {lease !== null && `, with lease ${lease}`}
      </small>
      <Value value={bytes} onEdit={null} />
    </>
  );
}
