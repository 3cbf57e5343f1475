/** What each node keeps in memory and on disk, and the limit that it will reach first. */
import { CAPACITY_COLUMNS } from '../../../src/operator/status/capacity-texts.ts';
import type { ClusterView } from '../../../src/operator/status/types.ts';
import { NONE, size } from '../format.ts';
import { Card, Head, Scroll } from '../parts/basics.tsx';

/** The last column of `kv memory` comes first here, so that a phone shows it without scrolling. */
const ALL = Object.entries(CAPACITY_COLUMNS);
const COLUMNS = [ALL.at(-1)!, ...ALL.slice(0, -1)];

export function NodeCapacity({ view: { nodes } }: { view: ClusterView }) {
  return (
    <Card title="In memory and on disk" aside={<small>the data of each node</small>}>
      <Scroll title="Table of the data in memory and on disk">
        <table class="figures">
          <Head columns={['Node', ...COLUMNS.map(([title]) => title)]} />
          <tbody>
            {nodes.map(({ node, figures }) => (
              <tr key={node}>
                <th scope="row">{node}</th>
                {COLUMNS.map(([title, textOf]) => (
                  <td key={title}>{figures?.capacity ? textOf(figures.capacity, size) : NONE}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </Scroll>
      <p class="hint">
        Writes that add data fail when the first limit reaches 100 %. A node keeps a part of its
        memory limit for requests, its log and itself, and the rest is the room for data. When three
        quarters of that are used, old values move to disk. So the limit memory counts only what
        must stay: keys and small values. A blocking read holds up the node's other requests.
      </p>
    </Card>
  );
}
