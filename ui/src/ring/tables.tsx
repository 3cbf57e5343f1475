/** Where each group lives, and what each node holds. */

import type { GroupPlace, GroupsView } from '../../../src/operator/groups/types.ts';
import type { ClusterView } from '../../../src/operator/status/types.ts';
import { compact, count, duration, NONE, size } from '../format.ts';
import { Card, Head, Scroll } from '../parts/basics.tsx';
import { type Arc, byGroup, colorOf } from './drawing.tsx';
import { LOAD_SPAN_MS } from './load.ts';
import type { Load } from './rates.ts';

const FIGURES = ['Group', 'Ring', 'Keys', 'Size', 'Fill', 'Reads/s', 'Writes/s', 'Term'];

const ROLES = {
  leader: ['leader', 'Leader'],
  replica: ['follower', 'Replica'],
  arriving: ['candidate', 'Arriving'],
  leaving: ['candidate', 'Leaving'],
  learner: ['idle', 'Learner'],
  behind: ['warn', 'Behind'],
  down: ['down', 'Down'],
} as const;

const percent = (part: number, whole: number): string =>
  `${((100 * part) / Math.max(whole, Number.MIN_VALUE)).toFixed(1)} %`;

function fillOf({ groups }: ClusterView, id: number): string {
  const fill = groups.find(({ group }) => group === id)?.fill;
  return fill === undefined ? NONE : percent(fill, 1);
}

const isDown = ({ nodes }: ClusterView, id: number): boolean =>
  nodes.some(({ node, state }) => node === id && state === 'down');

/** The node's role in the group, or null if it has none. */
function roleOf(node: number, group: GroupPlace, view: ClusterView): keyof typeof ROLES | null {
  const move = view.placement?.move?.group === group.id ? view.placement.move : null;
  if (move?.to === node) return 'arriving';
  if (!group.voters.includes(node) && !group.learners.includes(node)) return null;
  if (isDown(view, node)) return 'down';
  if (move?.from === node) return 'leaving';
  if (group.leader === node) return 'leader';
  if (!group.voters.includes(node)) return 'learner';
  return group.leader === null || group.able.includes(node) ? 'replica' : 'behind';
}

interface GroupTableProps {
  readonly arcs: readonly Arc[];
  /** It has no arcs. Null: there is none. */
  readonly homeGroup: number | null;
  /** Null in a preview. */
  readonly placement: GroupsView | null;
  readonly loads: ReadonlyMap<number, Load>;
  readonly view: ClusterView;
}

export function GroupTable({ arcs, homeGroup, placement, loads, view }: GroupTableProps) {
  const home: [number, Arc[]][] = homeGroup === null ? [] : [[homeGroup, []]];
  const nodes = placement === null ? [] : view.nodes.map(({ node }) => node);
  const span = placement && <small>load of the last {duration(LOAD_SPAN_MS)}</small>;
  return (
    <Card title="Groups" aside={span}>
      <Scroll title="Table of groups">
        <table class="figures group-roles">
          <Head columns={[...FIGURES, ...nodes.map((node) => `Node ${node}`)]} />
          <tbody>
            {[...home, ...byGroup(arcs)].map(([id, own]) => {
              const share = own.reduce((sum, { from, to }) => sum + to - from, 0);
              const group = placement?.groups.find((each) => each.id === id);
              const load = group && loads.get(id);
              return (
                <tr key={id}>
                  <th scope="row">
                    <span class="status" style={colorOf(id)}>
                      {id}
                    </span>
                    {group?.isAvailable === false && <small> no leader</small>}
                  </th>
                  <td>{id === homeGroup ? 'home' : percent(share, 1)}</td>
                  <td>{count(group?.keys ?? null)}</td>
                  <td>{group ? size(group.bytes) : NONE}</td>
                  <td>{group ? fillOf(view, group.id) : NONE}</td>
                  <td>{compact(load?.reads ?? null)}</td>
                  <td>{compact(load?.writes ?? null)}</td>
                  <td>{count(group?.term ?? null)}</td>
                  {nodes.map((node) => (
                    <RoleCell key={node} groupRole={group ? roleOf(node, group, view) : null} />
                  ))}
                </tr>
              );
            })}
          </tbody>
        </table>
      </Scroll>
    </Card>
  );
}

function RoleCell({ groupRole }: { groupRole: keyof typeof ROLES | null }) {
  if (groupRole === null) return <td class="group-role" />;
  const [kind, word] = ROLES[groupRole];
  return (
    <td class="group-role">
      <span class={`${kind} is-${groupRole}`}>{word}</span>
    </td>
  );
}

export function NodeTable({ placement, view }: { placement: GroupsView; view: ClusterView }) {
  const total = placement.groups.reduce((sum, { bytes }) => sum + bytes, 0);
  return (
    <Card title="Nodes">
      <Scroll title="Table of the nodes' groups">
        <table class="figures">
          <Head columns={['Node', 'Zone', 'Groups', 'Leads', 'Size', 'Of all data']} />
          <tbody>
            {placement.nodes.map(({ id, zone, groups, leads, bytes, deadMs }) => (
              <tr key={id}>
                <th scope="row">
                  <span class={`status ${isDown(view, id) ? 'down' : 'good'}`}>{id}</span>
                  {deadMs !== null && <small> dead for {duration(deadMs)}</small>}
                </th>
                <td>{zone ?? NONE}</td>
                <td>{groups.length}</td>
                <td>{leads.length}</td>
                <td>{size(bytes)}</td>
                <td>{percent(bytes, total)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </Scroll>
    </Card>
  );
}
