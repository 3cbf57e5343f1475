/** The newest slow commands of all nodes. */
import { useState } from 'preact/hooks';
import type { NodeActivity, SlowCommand } from '../../../src/operator/activity/types.ts';
import { clock, micros } from '../format.ts';
import { shownKey } from '../keys/names.ts';
import { Card, Empty, Head, Scroll, Segments } from '../parts/basics.tsx';

const ORDERS = [
  ['time', 'Newest'],
  ['micros', 'Slowest'],
] as const;

const WAITS: Readonly<Record<string, string>> = {
  queue: 'a leader, or a place in an entry',
  fsync: "this node's disk",
  replicate: "the followers' disks, or the network",
  forward: "the leader's answer",
  read: "a quorum's confirmation, or earlier writes",
  apply: 'its own work, or that of the commands beside it',
};

const commandText = ({ words, isCut }: SlowCommand): string =>
  `${words.map(shownKey).join(' ')}${isCut ? ' …' : ''}`;

function thresholdText(nodes: readonly NodeActivity[]): string {
  const limits = new Set(nodes.map(({ slowMicros: it }) => (it < 0 ? 'off' : micros(it))));
  return `Threshold: ${[...limits].join(', ')}.`;
}

export function SlowLog({ nodes }: { nodes: readonly NodeActivity[] }) {
  const [order, setOrder] = useState<'time' | 'micros'>('time');
  const rows = nodes
    .flatMap(({ node, slow }) => slow.map((entry) => ({ ...entry, node })))
    .sort((left, right) => right[order] - left[order]);
  const choice = <Segments label="Order" value={order} options={ORDERS} onChange={setOrder} />;
  const today = new Date().toDateString();
  return (
    <Card title="Slow log" aside={rows.length > 1 && choice}>
      {rows.length === 0 ? (
        <Empty title="No command was slow" />
      ) : (
        <Scroll title="Table of slow commands" class="long">
          <table class="figures named">
            <Head columns={['Command', 'Took', 'Mostly in', 'When', 'Node', 'Client']} />
            <tbody>
              {rows.map((row) => {
                const day = new Date(row.time).toDateString();
                return (
                  <tr key={`${row.node} ${row.id}`}>
                    <th scope="row" class="mono" title={commandText(row)}>
                      {commandText(row)}
                    </th>
                    <td>{micros(row.micros)}</td>
                    <td title={WAITS[row.stage] && `It waited for ${WAITS[row.stage]}`}>
                      {row.stage}
                    </td>
                    <td>
                      {day !== today && `${day.slice(4, 10)} `}
                      {clock(row.time)}
                    </td>
                    <td>{row.node}</td>
                    <td class="mono">
                      {row.name !== '' && `${shownKey(row.name)} `}
                      {row.address}
                    </td>
                  </tr>
                );
              })}
            </tbody>
          </table>
        </Scroll>
      )}
      <p class="hint">
        Times run from arrival to reply. {thresholdText(nodes)}{' '}
        <code>CONFIG SET slowlog-log-slower-than</code> changes it on one node.
      </p>
    </Card>
  );
}
