/** The nodes' last log lines, merged by time. */
import { useEffect, useState } from 'preact/hooks';
import type { ClusterLogs } from '../../../src/operator/dashboard/types.ts';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import {
  type LogLevel,
  RECENT_LINES_MAX,
  type RecentLine,
} from '../../../src/runtime/log/recent-lines.ts';
import { callJson, errorBodyOf } from '../api.ts';
import { clock, count, plural, visible } from '../format.ts';
import { live } from '../live.ts';
import type { PageProps } from '../page-props.ts';
import { Card, Empty, Failure, NodeSelect, Notice, Prose, Segments } from '../parts/basics.tsx';

const ROWS_MAX = 200;
const PAUSE_MS = 1000;
const LEVELS: readonly LogLevel[] = ['debug', 'info', 'warn', 'error', 'fatal'];
const LEVEL_OPTIONS = [
  [0, 'All'],
  [1, 'Info'],
  [2, 'Warnings'],
  [3, 'Errors'],
] as const;

interface NodeLog {
  readonly cursor: string;
  readonly lines: readonly (RecentLine & { readonly node: number })[];
  readonly error: ErrorBody | null;
}

type Logs = ReadonlyMap<number, NodeLog>;

/** A node that stops answering keeps its lines: they may tell why. */
function withPages(logs: Logs, { nodes }: ClusterLogs): Logs {
  return new Map(
    nodes.map((page): [number, NodeLog] => {
      const { node } = page;
      const known = logs.get(node) ?? { cursor: '', lines: [] };
      if ('error' in page) return [node, { ...known, error: page.error }];
      const lines = [...known.lines, ...page.lines.map((line) => ({ ...line, node }))];
      return [node, { cursor: page.cursor, lines: lines.slice(-RECENT_LINES_MAX), error: null }];
    }),
  );
}

function useLogs(isPaused: boolean): readonly [Logs, ErrorBody | null] {
  const [logs, setLogs] = useState<Logs>(new Map());
  const [error, setError] = useState<ErrorBody | null>(null);
  useEffect(() => {
    if (isPaused) return;
    let isWanted = true;
    const poll = async (known: Logs): Promise<void> => {
      if (!isWanted) return;
      const query = Object.fromEntries([...known].map(([node, { cursor }]) => [node, cursor]));
      let next = known;
      try {
        next = withPages(known, await callJson('cluster/logs', { query, url: live.get().url }));
        if (isWanted) setLogs(next);
        setError(null);
      } catch (failure) {
        setError(errorBodyOf(failure));
      }
      setTimeout(poll, PAUSE_MS, next);
    };
    void poll(logs);
    return () => {
      isWanted = false;
    };
  }, [isPaused]);
  return [logs, error];
}

export function LogsPage({ view }: PageProps) {
  const [search, setSearch] = useState('');
  const [level, setLevel] = useState(0);
  const [only, setOnly] = useState<number | null>(null);
  const [isPaused, setPaused] = useState(false);
  const [logs, error] = useLogs(isPaused);
  const wanted = search.trim().toLowerCase();
  const lines = [...logs.values()]
    .flatMap((log) => log.lines)
    .filter((line) => LEVELS.indexOf(line.level) >= level && (only ?? line.node) === line.node)
    .filter(({ event, message }) => `${event} ${message}`.toLowerCase().includes(wanted))
    .sort((left, right) => right.time - left.time || right.number - left.number);
  const shown =
    lines.length > ROWS_MAX
      ? `${ROWS_MAX} of ${count(lines.length)} lines`
      : plural(lines.length, 'line');
  return (
    <>
      <div class="toolbar">
        <input
          type="search"
          class="grow"
          aria-label="Search the logs"
          placeholder="Search the logs"
          value={search}
          onInput={({ currentTarget }) => setSearch(currentTarget.value)}
        />
        <Segments label="Lowest level" value={level} options={LEVEL_OPTIONS} onChange={setLevel} />
        <NodeSelect nodes={view.nodes} value={only} onChange={setOnly} />
        <button type="button" onClick={() => setPaused(!isPaused)}>
          {isPaused ? 'Resume' : 'Pause'}
        </button>
      </div>
      {error !== null && <Failure error={error} />}
      {[...logs].map(
        ([node, log]) =>
          log.error !== null && (
            <Notice
              key={node}
              tone="warn"
              title={`No new lines from node ${node}: ${log.error.detail}`}
            >
              <Prose text={log.error.remedy} />
            </Notice>
          ),
      )}
      <Card title="Newest first" aside={<small>{shown}</small>}>
        {lines.length === 0 && <Empty title={logs.size === 0 ? 'No lines' : 'No line matches'} />}
        <ol class="log">
          {lines.slice(0, ROWS_MAX).map((line) => (
            <Row key={`${line.node} ${line.time} ${line.number}`} line={line} />
          ))}
        </ol>
      </Card>
    </>
  );
}

function Row({ line: { time, node, level, event, message } }: { line: NodeLog['lines'][number] }) {
  const day = new Date(time).toDateString();
  return (
    <li class={level}>
      <time dateTime={new Date(time).toISOString()} title={day}>
        {day !== new Date().toDateString() && `${day.slice(4, 10)} `}
        {clock(time)}.{`${time % 1000}`.padStart(3, '0')}
      </time>
      <span class={`status series-${(node - 1) % 8}`}>node {node}</span>
      <span class="level">{level}</span>
      <span class="message">{visible(message)}</span>
      <span class="event">{event}</span>
    </li>
  );
}
