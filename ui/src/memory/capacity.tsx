/** What each node keeps in memory and on disk, and the limit that it will reach first. */
import { CAPACITY_COLUMNS } from '../../../src/operator/status/capacity-texts.ts';
import type { ClusterView } from '../../../src/operator/status/types.ts';
import { NONE, size } from '../format.ts';
import { Card, Head, Scroll } from '../parts/basics.tsx';

export function NodeCapacity({ view: { nodes } }: { view: ClusterView }) {
  return (
    <Card title="In memory and on disk" aside={<small>the data of each node</small>}>
      <Scroll title="Table of the data in memory and on disk">
        <table class="figures">
          <Head columns={['Node', ...Object.keys(CAPACITY_COLUMNS)]} />
          <tbody>
            {nodes.map(({ node, figures }) => (
              <tr key={node}>
                <th scope="row">{node}</th>
                {Object.entries(CAPACITY_COLUMNS).map(([title, textOf]) => (
                  <td key={title}>{figures?.capacity ? textOf(figures.capacity, size) : NONE}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </Scroll>
      <p class="hint">
        Old values move to disk when the memory's budget is used up. A blocking read holds up the
        node's other requests. Writes that add data fail when the first limit reaches 100 %.
      </p>
    </Card>
  );
}
