/**
 * The members that `kv status` was not given, as a given node sees them.
 *
 * It connects only to given addresses. A member's own may be unreachable from here, and the user
 * has not chosen to send the password there.
 */

import { lookup } from 'node:dns/promises';
import { fieldsIn } from '../../base/json.ts';
import { type Access, asFailure } from '../../client/access.ts';
import { type Address, addressText } from '../../client/address.ts';
import { httpAddressesIn } from '../../client/http.ts';
import { HttpCaller } from '../../client/http-caller.ts';
import { capacityWarningsOf } from '../../operator/status/capacity-texts.ts';
import type { ClusterView, NodeView } from '../../operator/status/types.ts';
import type { NodeStatus } from '../status.ts';

/** A node waits this long for the status of a silent peer. */
const GATHER_MS = 1500;

export interface GivenNode {
  readonly http: Address;
  readonly status: NodeStatus;
}

/** Null if no given node tells its view. */
export async function otherMembers(
  given: readonly GivenNode[],
  timeoutMs: number,
  access: Access,
): Promise<{ view: ClusterView; rows: NodeStatus[]; areAllGiven: boolean } | null> {
  const view = await firstView(given, timeoutMs + GATHER_MS, access);
  if (view === null) return null;
  // A node that has not told its id is known only by its address.
  const nameless = given.filter(({ status }) => status.node === null);
  const taken = new Set((await Promise.all(nameless.map(({ http }) => spellingsOf(http)))).flat());
  const rest = view.nodes.filter(({ node }) => !given.some(({ status }) => status.node === node));
  const rows = rest.map(async (member) => {
    const [http] = httpAddressesIn({ addresses: [member.address] });
    const spellings = http === undefined || taken.size === 0 ? [] : await spellingsOf(http);
    if (spellings.some((it) => taken.has(it))) return [];
    return [rowOf(member, http === undefined ? member.address : addressText(http), view)];
  });
  return { view, rows: (await Promise.all(rows)).flat(), areAllGiven: rest.length === 0 };
}

/** Adds the warnings about memory, disk and damaged values, which a node's own health checks lack. */
export function withCapacityWarnings(
  status: NodeStatus,
  view: ClusterView | undefined,
): NodeStatus {
  const figures = view?.nodes.find(({ node }) => node === status.node)?.figures;
  return figures ? { ...status, notes: [...status.notes, ...capacityWarningsOf(figures)] } : status;
}

/** A ready node is asked first: a removed or new one may not know the members. */
async function firstView(
  given: readonly GivenNode[],
  timeoutMs: number,
  access: Access,
): Promise<ClusterView | null> {
  const inState = (state: string) => given.filter(({ status }) => status.state === state);
  const nodes = [...inState('ready'), ...inState('not ready')].map(({ http }) => http);
  const view = await new HttpCaller(nodes, { access, timeoutMs, staysAtGiven: true })
    .call({ path: '/api/v1/cluster', isRepeatable: true, read: viewIn, asksNextAfter: () => true })
    .catch(asFailure);
  return 'code' in view ? null : view;
}

export function viewIn(body: string): ClusterView | null {
  const view = fieldsIn(body) as ClusterView | null;
  return [view?.nodes, view?.groups, view?.problems].every(Array.isArray) ? view : null;
}

/** With the host's name, and with each of its IP addresses. */
async function spellingsOf({ host, port }: Address): Promise<string[]> {
  const ips = await lookup(host, { all: true }).catch(() => []);
  return [host, ...ips.map(({ address }) => address)].map((it) => addressText({ host: it, port }));
}

function rowOf(member: NodeView, address: string, view: ClusterView): NodeStatus {
  const { node, role, term, figures } = member;
  const withKeys = view.groups.filter(({ group }) => group > 0);
  const placed = {
    groups: withKeys.filter((it) => [...it.voters, ...it.learners].includes(node)).length,
    leads: withKeys.filter(({ leader }) => leader === node).length,
  };
  return {
    address,
    node,
    isGiven: false,
    state: figures === null ? 'unreachable' : figures.ready ? 'ready' : 'not ready',
    role,
    term,
    commitIndex: null,
    appliedIndex: null,
    keys: figures?.keys ?? null,
    bytes: figures?.bytes ?? null,
    fill: figures?.fill ?? null,
    version: figures?.version ?? null,
    featureLevel: null,
    ...(figures !== null && withKeys.length > 0 ? placed : {}),
    notes: [`node ${node}, as node ${view.self} sees it`, ...troublesOf(member, view)],
  };
}

function troublesOf({ node, state, figures }: NodeView, { problems }: ClusterView): string[] {
  if (state === 'down') return ['not connected'];
  if (figures === null) return ['connected, but its HTTP port gives no status'];
  const own = problems.filter(({ nodes }) => nodes.includes(node));
  return own.map(({ code, detail }) => `${code}: ${detail}`);
}
