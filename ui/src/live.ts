/**
 * The cluster as the event stream shows it, and the samples since this page was opened.
 *
 * If the node that served the page stops answering, the page follows another node. It returns when
 * the first one is up again.
 */
import type { ClusterView } from '../../src/runtime/api/types.ts';
import { type Sample, sampleBetween } from './samples.ts';
import { SharedValue } from './shared-value.ts';

export const SAMPLES_MAX = 300;
const SILENCE_MS_MAX = 8000;
const RETRY_MS = 500;
/** The API is beside /ui/, also behind a proxy that adds a prefix. */
export const HOME_URL = new URL('..', location.href).href.replace(/\/$/, '');

export interface Live {
  readonly view: ClusterView | null;
  readonly receivedAt: number;
  readonly samples: readonly Sample[];
  /** The node that served the page. */
  readonly home: number | null;
  /** Where the events come from. */
  readonly url: string;
  /** No node answers, so the view is old. */
  readonly isLost: boolean;
}

export const live = new SharedValue<Live>({
  view: null,
  receivedAt: 0,
  samples: [],
  home: null,
  url: HOME_URL,
  isLost: false,
});

/** `failures` counts the attempts since the last event. */
export function follow(url = HOME_URL, failures = 0): void {
  const source = new EventSource(`${url}/api/v1/events`);
  let failed = failures;
  let watchdog = setTimeout(retry, SILENCE_MS_MAX);
  const stop = (): void => {
    clearTimeout(watchdog);
    source.close();
  };
  function retry(): void {
    stop();
    const urls = candidates();
    if (++failed >= urls.length) live.set({ ...live.get(), isLost: true });
    setTimeout(follow, RETRY_MS, urls[(urls.indexOf(url) + 1) % urls.length], failed);
  }
  source.addEventListener('error', retry);
  source.addEventListener('cluster', ({ data }) => {
    failed = 0;
    clearTimeout(watchdog);
    watchdog = setTimeout(retry, SILENCE_MS_MAX);
    const view: ClusterView = JSON.parse(data);
    receive(view, url);
    const isHomeUp = view.nodes.some(
      ({ node, state }) => node === live.get().home && state === 'up',
    );
    if (url === HOME_URL || !isHomeUp) return;
    stop();
    setTimeout(follow, RETRY_MS);
  });
}

function candidates(): string[] {
  const { view, home } = live.get();
  const others = view?.nodes.filter(({ node }) => node !== home) ?? [];
  return [HOME_URL, ...others.map(({ url }) => url)];
}

function receive(view: ClusterView, url: string): void {
  const before = live.get();
  const receivedAt = Date.now();
  const added = before.view === null ? [] : [sampleBetween(before.view, view, receivedAt)];
  const samples = [...before.samples, ...added].slice(-SAMPLES_MAX);
  const home = url === HOME_URL ? view.self : before.home;
  live.set({ view, receivedAt, samples, home, url, isLost: false });
}
