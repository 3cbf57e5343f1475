/**
 * The cluster as a node shows it once a second, and its last 15 minutes.
 *
 * 1. The page polls. A browser opens at most six connections to a host, so with an event stream in
 *    each tab a seventh could not load. A hidden tab asks nothing.
 * 2. At the start, after a gap and after an election, the page loads the nodes' history.
 * 3. If the node that served the page stops answering, the page follows another node. It returns
 *    when the first one is up again. moving.ts handles members that come and go.
 */

import { type ClusterHistory, STEP_MS } from '../../src/operator/dashboard/types.ts';
import type { ClusterView } from '../../src/operator/status/types.ts';
import { loginHeaders, me, noteRefusal } from './login.ts';
import { followMembers, isAllowed, moveIfShutOut } from './moving.ts';
import { sampleBetween } from './samples.ts';
import { SharedValue } from './shared-value.ts';
import { EMPTY_TIMELINE, type Timeline, withHistory, withSample } from './timeline.ts';

const ANSWER_WITHIN_MS = 8000;
const PAUSE_MS = 1000;
const RETRY_MS = 500;
/** The API is beside /ui/, also behind a proxy that adds a prefix. */
export const HOME_URL = new URL('..', location.href).href.replace(/\/$/, '');

export interface Live {
  readonly view: ClusterView | null;
  readonly receivedAt: number;
  readonly timeline: Timeline;
  /** The node that served the page. */
  readonly home: number | null;
  /** Where the view comes from. */
  readonly url: string;
  /** No node answers, so the view is old. */
  readonly isLost: boolean;
}

export const live = new SharedValue<Live>({
  view: null,
  receivedAt: 0,
  timeline: EMPTY_TIMELINE,
  home: null,
  url: HOME_URL,
  isLost: false,
});

export async function follow(): Promise<never> {
  let url = HOME_URL;
  let failures = 0;
  for (;;) {
    const view = await get<ClusterView>(`${url}/api/v1/cluster`);
    if (view === 'refused') {
      failures = 0;
      live.set({ ...live.get(), url, isLost: false });
    } else if (view === null) {
      const urls = candidates();
      if (++failures >= urls.length) live.set({ ...live.get(), isLost: true });
      if (failures % urls.length === 0) await moveIfShutOut(live.get());
      url = urls[(urls.indexOf(url) + 1) % urls.length]!;
    } else {
      failures = 0;
      if (me.get() === 'nobody') me.set(null);
      receive(view, url);
      if (url === HOME_URL) followMembers(view);
      const { home } = live.get();
      if (view.nodes.some(({ node, state }) => node === home && state === 'up')) url = HOME_URL;
    }
    await new Promise((resolve) => setTimeout(resolve, view === null ? RETRY_MS : PAUSE_MS));
    await untilVisible();
  }
}

export async function untilVisible(): Promise<void> {
  while (document.hidden) {
    await new Promise((resolve) => addEventListener('visibilitychange', resolve, { once: true }));
  }
}

/** Null: there was no good answer in time. `refused`: the node wants a login. */
async function get<Body>(address: string): Promise<Body | 'refused' | null> {
  const headers = loginHeaders();
  try {
    const signal = AbortSignal.timeout(ANSWER_WITHIN_MS);
    const response = await fetch(`${address}?quiet`, { headers, signal });
    const status = Number(response.headers.get('x-apex-status') ?? 0);
    if (status !== 401) return response.ok && status < 400 ? await response.json() : null;
    noteRefusal(headers);
    return 'refused';
  } catch {
    return null;
  }
}

function candidates(): string[] {
  const { view, home } = live.get();
  const others = view?.nodes.filter(({ node, url }) => node !== home && isAllowed(url)) ?? [];
  return [HOME_URL, ...others.map(({ url }) => url)];
}

function receive(view: ClusterView, url: string): void {
  const before = live.get();
  const receivedAt = Date.now();
  const last = receivedAt - before.receivedAt < STEP_MS ? before.view : null;
  const sample = last && sampleBetween(last, view, receivedAt);
  const timeline = sample ? withSample(before.timeline, sample) : before.timeline;
  const home = url === HOME_URL ? view.self : before.home;
  live.set({ view, receivedAt, timeline, home, url, isLost: false });
  if (last === null || leaderOf(last) !== leaderOf(view)) void loadHistory(url);
}

const leaderOf = ({ groups: [first] }: ClusterView): string =>
  first?.leader ? `${first.leader} in term ${first.term}` : 'none';

async function loadHistory(url: string): Promise<void> {
  // The ages count from now. The answer may come later, if it waits for a node that hangs.
  const askedAt = Date.now();
  const history = await get<ClusterHistory>(`${url}/api/v1/cluster/history`);
  if (history === null || history === 'refused') return;
  live.set({ ...live.get(), timeline: withHistory(live.get().timeline, history, askedAt) });
}
