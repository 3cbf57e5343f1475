/** What is hot or slow, and who is connected? */
import { useState } from 'preact/hooks';
import type {
  ClusterActivity,
  HotKeyRates,
  NodeActivity,
} from '../../../src/operator/activity/types.ts';
import { compact, micros, NONE } from '../format.ts';
import { KeyLink } from '../keys/key-link.tsx';
import type { PageProps } from '../page-props.ts';
import { Card, Empty, Failure, Head, NodeSelect, Notice, Scroll } from '../parts/basics.tsx';
import { useAnswer } from '../use-answer.ts';
import { useEarlier } from '../use-earlier.ts';
import { Clients } from './clients.tsx';
import { commandRates } from './rates.ts';
import { SlowLog } from './slow-log.tsx';

const EVERY_MS = 2000;
const RECENT_MS = 11_000;

export function ActivityPage({ view }: PageProps) {
  /** While it is paused: what it shows. */
  const [held, setHeld] = useState<ClusterActivity | null>(null);
  const [only, setOnly] = useState<number | null>(null);
  const { body, error } = useAnswer<ClusterActivity>(held ? null : 'cluster/activity', EVERY_MS);
  const shown = held ?? body;
  const earlier = useEarlier(shown, RECENT_MS);
  if (shown === null)
    return error ? <Failure error={error} /> : <Empty title="Asking the nodes…" />;
  const chosen = (answer: ClusterActivity | null | undefined): NodeActivity[] =>
    answer?.nodes.flatMap((it) => ('error' in it || (only ?? it.node) !== it.node ? [] : it)) ?? [];
  const nodes = chosen(shown);
  return (
    <>
      <div class="toolbar">
        <NodeSelect nodes={view.nodes} value={only} onChange={setOnly} />
        <button type="button" onClick={() => setHeld(held ? null : body)}>
          {held ? 'Resume' : 'Pause'}
        </button>
      </div>
      {error !== null && <Failure error={error} />}
      {shown.nodes.map(
        (it) =>
          'error' in it && (
            <Notice
              key={it.node}
              tone="warn"
              title={`Node ${it.node} is left out: ${it.error.detail}`}
            >
              {it.error.remedy}
            </Notice>
          ),
      )}
      <div class="columns">
        <HotKeys keys={only === null ? shown.hotKeys : (nodes[0]?.hotKeys ?? [])} />
        <Commands now={nodes} before={chosen(earlier?.value)} />
      </div>
      <SlowLog nodes={nodes} />
      <Clients nodes={nodes} />
    </>
  );
}

/** A bar behind the name. */
const barOf = (value: number, most: number) => ({ '--share': `${(100 * value) / (most || 1)}%` });

const rateText = (rate: number): string => (rate === 0 ? NONE : compact(Math.max(0.1, rate)));

function HotKeys({ keys }: { keys: readonly HotKeyRates[] }) {
  const most = Math.max(...keys.map(({ reads, writes }) => reads + writes));
  return (
    <Card title="Hot keys" class="ranking" aside={<small>estimated, last 10 s</small>}>
      {keys.length === 0 ? (
        <Empty title="No key is busy">The nodes count uses while this page is open.</Empty>
      ) : (
        <Scroll title="Table of hot keys">
          <table class="figures named">
            <Head columns={['Key', 'Reads/s', 'Writes/s']} />
            <tbody>
              {keys.map((key) => (
                <tr key={`${key.db} ${key.key}`}>
                  <th scope="row" class="mono" style={barOf(key.reads + key.writes, most)}>
                    <KeyLink to={key} />
                  </th>
                  <td>{rateText(key.reads)}</td>
                  <td>{rateText(key.writes)}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </Scroll>
      )}
    </Card>
  );
}

function Commands({ now, before }: Record<'now' | 'before', readonly NodeActivity[]>) {
  const rows = commandRates(now, before);
  return (
    <Card title="Busiest commands" class="ranking" aside={<small>last 10 s</small>}>
      {rows.length === 0 ? (
        <Empty title="No command has run yet" />
      ) : (
        <Scroll title="Table of commands">
          <table class="figures named">
            <Head columns={['Command', 'Calls/s', 'Errors/s', 'Mean time', 'All calls']} />
            <tbody>
              {rows.map(({ name, rate, errorRate, meanMicros, calls }) => (
                <tr key={name}>
                  <th scope="row" class="mono" style={barOf(rate, rows[0]!.rate)}>
                    {name.toUpperCase().replace('|', ' ')}
                  </th>
                  <td>{rateText(rate)}</td>
                  <td>{rateText(errorRate)}</td>
                  <td>{micros(meanMicros || null)}</td>
                  <td>{compact(calls)}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </Scroll>
      )}
    </Card>
  );
}
