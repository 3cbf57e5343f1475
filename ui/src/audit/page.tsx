/** The audit trail, with the command that undoes each flush or delete. */
import { useRef, useState } from 'preact/hooks';
import type { Trail, TrailEntry } from '../../../src/client/trail-types.ts';
import { KINDS } from '../../../src/core/commands/audit.ts';
import { capital, clock, plural, visible } from '../format.ts';
import { Card, Empty, Failure, Notice, Prose, Select } from '../parts/basics.tsx';
import { replaceQuery, route } from '../route.ts';
import { useShared } from '../shared-value.ts';
import { useAnswer } from '../use-answer.ts';

const COUNTS = [100, 500, 2500];
const EVERY_MS = 5000;
const GROUPS_SHOWN = 3;
const KIND_OPTIONS = [
  [null, 'All actions'] as const,
  ...KINDS.map((kind) => [kind, capital(kind)] as const),
];
const ABOUT_UNDO =
  'For `ARCHIVE`, put the place that `kv backup follow` writes to. If producers have created their queues again, the command stops, and shows how to keep the old and the new jobs.';

export function AuditPage() {
  const asked = useShared(route).query.get('kind');
  const kind = KINDS.find((it) => it === asked) ?? null;
  const [search, setSearch] = useState('');
  const [depth, setDepth] = useState(0);
  const { body, error } = useAnswer<Trail>(
    `audit?count=${COUNTS[depth]}&kind=${kind ?? ''}`,
    EVERY_MS,
  );
  if (error?.code === 'FORBIDDEN') {
    return <Failure error={{ ...error, detail: 'the audit trail needs the right admin' }} />;
  }
  const wanted = search.trim().toLowerCase();
  const entries = (body?.entries ?? []).filter(({ user, address, change }) =>
    `${user} ${address} ${change}`.toLowerCase().includes(wanted),
  );
  return (
    <>
      <div class="toolbar">
        <input
          type="search"
          class="grow"
          aria-label="Search the trail"
          placeholder="A user, an address or a change"
          value={search}
          onInput={({ currentTarget }) => setSearch(currentTarget.value)}
        />
        <Select
          label="Kind"
          value={kind}
          options={KIND_OPTIONS}
          onChange={(chosen) => replaceQuery({ kind: chosen })}
        />
      </div>
      {error !== null && <Failure error={error} />}
      {body !== null && body.silentGroups.length > 0 && (
        <Notice tone="warn" title="The trail is not complete">
          These groups give no answer: {body.silentGroups.join(', ')}.
        </Notice>
      )}
      {body !== null && (
        <Card title="Newest first" aside={<small>{plural(entries.length, 'action')}</small>}>
          {entries.length === 0 && (
            <Empty title={wanted === '' ? 'Nothing is recorded' : 'No action matches'} />
          )}
          <ol class="trail">
            {entries.map((entry) => (
              <Row key={JSON.stringify(entry)} entry={entry} />
            ))}
          </ol>
          {body.hasMore && depth < COUNTS.length - 1 && (
            <button type="button" onClick={() => setDepth(depth + 1)}>
              Show earlier actions
            </button>
          )}
        </Card>
      )}
    </>
  );
}

function Row({ entry }: { entry: TrailEntry }) {
  const { time, kind, user, address, node, change, database, undo } = entry;
  const date = new Date(time);
  return (
    <li>
      <time dateTime={date.toISOString()} title={date.toISOString()}>
        {date.toDateString().slice(4)} {clock(time)}
      </time>
      <div>
        <p>
          <code class="action">{visible(change)}</code>
          {database !== null && ` in database ${database}`} <span class="tag">{kind}</span>
        </p>
        <small>
          <b>{visible(user)}</b> from {visible(address)} through node {node}, {revisionText(entry)}
        </small>
        {undo !== null && <Undo command={undo} />}
      </div>
    </li>
  );
}

function revisionText({ revisions }: TrailEntry): string {
  if (revisions[0]!.group === 0) return `revision ${revisions[0]!.revision}`;
  const parts = revisions.map(({ group, revision }) => `${revision} of group ${group}`);
  const rest = parts.length - GROUPS_SHOWN;
  return `revision ${parts.slice(0, GROUPS_SHOWN).join(', ')}${rest > 0 ? ` and ${rest} more` : ''}`;
}

/** Browsers have no clipboard for plain HTTP beyond loopback. The button then selects the command. */
function Undo({ command }: { command: string }) {
  const code = useRef<HTMLElement>(null);
  const [text, setText] = useState('Copy');
  const copy = async (): Promise<void> => {
    getSelection()?.selectAllChildren(code.current!);
    const isCopied = await navigator.clipboard?.writeText(command).then(
      () => true,
      () => false,
    );
    setText(isCopied ? 'Copied' : 'Selected');
  };
  return (
    <div class="undo">
      <div>
        <code ref={code}>{visible(command)}</code>
        <small>
          This brings the keys back. <Prose text={ABOUT_UNDO} />
        </small>
      </div>
      <button type="button" onClick={copy}>
        {text}
      </button>
    </div>
  );
}
