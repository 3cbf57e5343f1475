/**
 * What the page does when the members change.
 *
 * 1. Its content security policy names the members at its load. So it reloads when there are more.
 * 2. Members answer only the pages of members. So when its own node is removed, it moves to another.
 * 3. It does neither on a page that may hold the user's work. A notice has links instead.
 */
import type { ClusterView, NodeView } from '../../src/operator/status/types.ts';
import type { Live } from './live.ts';
import { route } from './route.ts';

const PAGES_WITH_WORK = ['keys', 'console', 'simulator', 'login'];
const PROBE_WITHIN_MS = 3000;

/** Null until the first view. */
let allowed: ReadonlySet<string> | null = null;
let wasMember = false;

export const isAllowed = (url: string): boolean => allowed?.has(url) ?? false;

export const dashboardOf = (url: string): string => `${url}/ui/${location.hash}`;

const mayLeave = (): boolean => !PAGES_WITH_WORK.includes(route.get().page);

export const isRemoved = ({ self, problems }: ClusterView): boolean =>
  problems.some(({ code, nodes }) => code === 'NOT_A_MEMBER' && nodes.includes(self));

/** The other nodes, ready ones first. */
export function successorsIn({ nodes }: ClusterView, gone: number | null): NodeView[] {
  const rank = ({ figures }: NodeView): number => (figures === null ? 1 : figures.ready ? 0 : 2);
  return nodes.filter(({ node }) => node !== gone).sort((left, right) => rank(left) - rank(right));
}

/** Behind a tunnel or a proxy, the browser may not reach the nodes at their own addresses. */
const isDirect = ({ nodes }: ClusterView, home: number | null): boolean =>
  nodes.some(({ node, url }) => node === home && URL.parse(url)?.origin === location.origin);

/** Takes each view of the node that served the page. */
export function followMembers(view: ClusterView): void {
  allowed ??= new Set(view.nodes.map(({ url }) => url));
  const [successor] = successorsIn(view, view.self);
  if (!isRemoved(view)) wasMember = true;
  if (!mayLeave() || !wasMember) return;
  if (!isRemoved(view)) {
    if (!view.nodes.every(({ url }) => isAllowed(url))) location.reload();
  } else if (successor && isDirect(view, view.self)) location.assign(dashboardOf(successor.url));
}

/** No node has answered. One that runs, but lets the page read nothing, has removed the page's node. */
export async function moveIfShutOut({ view, home }: Live): Promise<void> {
  if (view === null || !mayLeave() || !isDirect(view, home)) return;
  for (const { url } of successorsIn(view, home).filter((successor) => isAllowed(successor.url))) {
    const outcome = (mode: RequestMode): Promise<string> =>
      fetch(`${url}/api/v1/status?quiet`, {
        mode,
        signal: AbortSignal.timeout(PROBE_WITHIN_MS),
      }).then(
        () => 'answer',
        ({ name }: Error) => name,
      );
    if ((await outcome('no-cors')) === 'answer' && (await outcome('cors')) === 'TypeError') {
      return location.assign(dashboardOf(url));
    }
  }
}
