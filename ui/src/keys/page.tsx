/** The prefix tree, the list of keys, and the editor of the chosen key. */
import { useMemo, useState } from 'preact/hooks';
import { DATABASES } from '../../../src/core/types.ts';
import { count, plural } from '../format.ts';
import type { PageProps } from '../page-props.ts';
import { Card, Empty, Failure, Pager, Select } from '../parts/basics.tsx';
import { linkWith, replaceQuery } from '../route.ts';
import { KINDS } from './collections/kinds.ts';
import { DatabaseSelect, useKeyCounts } from './databases.tsx';
import { DeleteMatching } from './delete-matching.tsx';
import { Facts, useFacts } from './facts.tsx';
import { Feed } from './feed.tsx';
import { KEYS_MAX, type Listing, useListing } from './listing.ts';
import { useLiveListing } from './live-listing.ts';
import { canonicalKey, patternOf, plainKey, prefixOf, shownKey, typedKey } from './names.ts';
import { OpenKey } from './open-key.tsx';
import { listablePrefix, ReadableKeys, useReadable } from './readable.tsx';
import { Tree } from './tree.tsx';
import { useWritable } from './writable.ts';

/** Together with the tree's rows, at most 200 are in the document. */
const LIST_ROWS = 100;

const TYPE_OPTIONS: readonly (readonly [type: string | null, title: string])[] = [
  [null, 'All types'],
  ...Object.entries(KINDS)
    .filter(([type]) => type !== 'lease')
    .map(([type, { title }]) => [type, title] as const),
];

export function KeysPage({ view, query }: PageProps) {
  const db = Math.max(0, Math.min(DATABASES - 1, Number(query.get('db')) | 0));
  const readable = useReadable(db);
  const writable = useWritable(db);
  const pattern = query.get('match') ? canonicalKey(query.get('match')!) : null;
  const asked = query.get('prefix') ?? readable?.find(({ isPrefix }) => isPrefix)?.name ?? '';
  const prefix = pattern === null ? listablePrefix(asked, readable) : prefixOf(pattern);
  const type = TYPE_OPTIONS.find(([name]) => name === query.get('type'))?.[0] ?? null;
  const search = { db, prefix, pattern, type };
  const key = query.get('key');
  const isEditing = key !== null || query.has('new');
  const { listing: scanned, note, more, refresh: rescan } = useListing(search);
  const isLive = query.has('live');
  const shown = { scope: isLive ? `${db} ${prefix}` : null, openKey: key };
  const { listing, version, listener, refresh } = useLiveListing(scanned, shown, rescan);
  const toggleLive = (): void => {
    if (isLive) refresh();
    replaceQuery({ live: isLive ? null : '' });
  };
  // A user without any prefix can list nothing, and gets links to the single keys instead.
  const hasNoList = readable !== null && (pattern ?? prefix) === '';
  const isBlank = listing.error !== null && listing.keys.length === 0 && !isEditing;
  const stored = Math.max(...view.nodes.map(({ figures }) => figures?.keys ?? 0));
  const counts = useKeyCounts([stored, listing.isBusy]);
  const total = counts[db] ?? stored;
  const openExact = (event: Event): void => {
    event.preventDefault();
    if (pattern === null) location.hash = linkWith({ key: asked, new: null });
  };
  // Names such as URLs often have a `?` or a `[`, so only a `*` starts a pattern.
  const searchFor = (text: string): void => {
    const isPattern = (pattern === null ? /\*/ : /[*?[]/).test(text);
    const typed = typedKey(text);
    replaceQuery(isPattern ? { match: typed, prefix: null } : { match: null, prefix: typed });
  };
  /** It stays as it was when the user asked. */
  const [deleting, setDeleting] = useState<{ db: number; pattern: string } | null>(null);
  const startDeleting = (): void => setDeleting({ db, pattern: pattern ?? patternOf(prefix) });
  const closeDeleting = (hasDeleted: boolean): void => {
    setDeleting(null);
    if (!hasDeleted) return;
    refresh();
    replaceQuery({ key: null });
  };
  return (
    <>
      <form class="toolbar" onSubmit={openExact}>
        <DatabaseSelect db={db} counts={counts} />
        <input
          type="search"
          class="mono grow"
          aria-label="Prefix or pattern"
          placeholder="Prefix, key, or a pattern with *"
          spellcheck={false}
          autocapitalize="off"
          value={plainKey(pattern ?? asked)}
          onInput={({ currentTarget }) => searchFor(currentTarget.value)}
        />
        <Select
          label="Filter by type"
          value={type}
          options={TYPE_OPTIONS}
          onChange={(chosen) => replaceQuery({ type: chosen })}
        />
        <button type="button" onClick={refresh}>
          Refresh
        </button>
        <button type="button" aria-pressed={isLive} onClick={toggleLive}>
          Live
        </button>
        {writable.hasAny && (
          <a class="button primary" href={linkWith({ key: null, new: '' })}>
            New key
          </a>
        )}
      </form>
      {readable !== null && (
        <ReadableKeys
          readable={readable}
          listed={pattern === null && prefix !== asked ? prefix : null}
        />
      )}
      {listing.error !== null && !hasNoList && <Failure error={listing.error} />}
      {deleting !== null && <DeleteMatching {...deleting} onClose={closeDeleting} />}
      {isLive && <Feed db={db} prefix={prefix} listener={listener} />}
      <div class={`keys ${isEditing ? 'editing' : ''}`} hidden={isBlank}>
        <Tree listing={listing} total={total} />
        <List
          key={`${db} ${type} ${listing.pattern ?? listing.prefix}`}
          listing={listing}
          total={total}
          current={key}
          onMore={more}
          onDelete={writable.hasPrefix(prefix) ? startDeleting : null}
        />
        {isEditing && (
          <section class="card editor" aria-label="Value">
            <OpenKey
              key={JSON.stringify([db, key])}
              db={db}
              name={key}
              prefix={prefix}
              version={version}
              onChange={note}
            />
          </section>
        )}
      </div>
    </>
  );
}

function List(props: {
  listing: Listing;
  total: number;
  current: string | null;
  onMore: () => void;
  /** Null: the user may not delete these keys. */
  onDelete: (() => void) | null;
}) {
  const { listing, total, current, onMore, onDelete } = props;
  const { prefix, pattern, keys, cursor, visited, indexed, isBusy, error } = listing;
  const [page, setPage] = useState(0);
  const first = Math.min(page, Math.max(0, Math.ceil(keys.length / LIST_ROWS) - 1)) * LIST_ROWS;
  const shown = useMemo(() => keys.slice(first, first + LIST_ROWS), [keys, first]);
  const facts = useFacts(listing.db, shown);
  const share = Math.min(99, (100 * visited) / Math.max(1, total));
  const searched = share < 1 ? 'under 1' : share.toFixed(0);
  return (
    <Card
      title="Keys"
      class="list"
      aside={<Pager first={first} size={LIST_ROWS} total={keys.length} onPage={setPage} />}
    >
      {keys.length === 0 && cursor === null && <NoKeys listing={listing} />}
      {keys.length > 0 && (
        <div class="key-facts heads" aria-hidden="true">
          <small>Type</small>
          <small>Size</small>
          <small>TTL</small>
        </div>
      )}
      <ul class="rows" key={first}>
        {shown.map((key) => (
          <li key={key}>
            <a
              href={linkWith({ key, new: null })}
              title={shownKey(key)}
              aria-current={key === current}
            >
              <span>{shownKey(key)}</span>
            </a>
            <Facts facts={facts.get(key)} />
          </li>
        ))}
      </ul>
      {cursor !== null && error === null && (
        <div class="toolbar partial" aria-busy={isBusy}>
          <small class="grow">
            {indexed === null
              ? `${plural(keys.length, 'key')} found in ${searched} % of the database.`
              : `The first ${count(keys.length)} of ${plural(indexed, 'key')}, in order.`}
            {keys.length >= KEYS_MAX && ' Type a longer prefix to find others.'}
          </small>
          <button type="button" disabled={isBusy || keys.length >= KEYS_MAX} onClick={onMore}>
            {isBusy ? 'Searching…' : 'Find more'}
          </button>
        </div>
      )}
      {/* The deletion ignores types, so it would remove keys that the filter hides. */}
      {keys.length > 0 && (pattern ?? prefix) !== '' && listing.type === null && onDelete && (
        <div class="toolbar partial">
          <button type="button" class="risky" onClick={onDelete}>
            Delete all that match…
          </button>
        </div>
      )}
    </Card>
  );
}

function NoKeys({ listing: { db, prefix, pattern, type } }: { listing: Listing }) {
  if (type !== null) return <Empty title="No key of this type was found" />;
  if (pattern !== null) return <Empty title="No key matches this pattern" />;
  if (prefix === '') return <Empty title={`Database ${db} is empty`} />;
  const asPattern = <a href={linkWith({ match: prefix, prefix: null })}>Search as a pattern</a>;
  const mayBePattern = /[*?[]/.test(plainKey(prefix));
  return <Empty title="No key has this prefix">{mayBePattern ? asPattern : undefined}</Empty>;
}
