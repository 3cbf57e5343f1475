/** The resident memory of each node, by purpose. */
import type { ClusterView, MemoryByPurpose, NodeView } from '../../../src/operator/status/types.ts';
import { NONE, size } from '../format.ts';
import { Card, Head, Legend, Scroll } from '../parts/basics.tsx';

const PURPOSES: readonly (readonly [keyof MemoryByPurpose, title: string, colour: string])[] = [
  ['data', 'Data', 'series-0'],
  ['log', 'Log', 'series-1'],
  ['history', 'History', 'series-2'],
  ['snapshots', 'Snapshots', 'series-3'],
  ['clients', 'Clients', 'series-4'],
  ['heap', 'Heap', 'series-5'],
  ['other', 'Other', 'idle'],
];

export function NodeMemory({ view: { nodes } }: { view: ClusterView }) {
  const largest = Math.max(...nodes.map(({ figures }) => figures?.memoryBytes ?? 0));
  return (
    <Card title="Memory of the nodes" aside={<small>resident, by purpose</small>}>
      <Scroll title="Table of the nodes' memory">
        <table class="figures purposes">
          <Head columns={['Node', 'Resident', 'Shares', ...PURPOSES.map(([, title]) => title)]} />
          <tbody>
            {nodes.map((node) => (
              <Row key={node.node} node={node} largest={largest} />
            ))}
          </tbody>
        </table>
      </Scroll>
      <Legend items={PURPOSES.map(([, title, colour]) => [colour, title])} />
      <p class="hint">
        History holds the latest changes, for watches. Other is Node itself, the engine of scripts,
        queues to peers, and garbage, which an idle node gives back.
      </p>
    </Card>
  );
}

function Row({ node: { node, figures }, largest }: { node: NodeView; largest: number }) {
  const memory = figures?.memory;
  const width = `${(100 * (figures?.memoryBytes ?? 0)) / largest}%`;
  return (
    <tr>
      <th scope="row">{node}</th>
      <td>{figures ? <b>{size(figures.memoryBytes)}</b> : NONE}</td>
      <td>
        {memory && (
          <span class="mix" aria-hidden="true" style={{ width }}>
            {PURPOSES.map(([purpose, title, colour]) => (
              <i key={purpose} class={colour} title={title} style={{ flexGrow: memory[purpose] }} />
            ))}
          </span>
        )}
      </td>
      {PURPOSES.map(([purpose]) => (
        <td key={purpose}>{memory ? size(memory[purpose]) : NONE}</td>
      ))}
    </tr>
  );
}
