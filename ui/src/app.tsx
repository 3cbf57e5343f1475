/** The frame of every page: navigation, the state of the connection, and the theme. */

import type { ComponentType } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { NodeAddress } from '../../src/operator/status/types.ts';
import { ActivityPage } from './activity/page.tsx';
import { AuditPage } from './audit/page.tsx';
import { ConsolePage } from './console/page.tsx';
import { EtcdPage } from './etcd/page.tsx';
import { clock } from './format.ts';
import { KeysPage } from './keys/page.tsx';
import { HOME_URL, type Live, live } from './live.ts';
import { me } from './login.ts';
import logo from './logo.svg';
import { MemoryPage } from './memory/page.tsx';
import { dashboardOf, isRemoved, successorsIn } from './moving.ts';
import type { PageProps } from './page-props.ts';
import { LatencyPage } from './pages/latency.tsx';
import { Account, LoginForm, refreshMe } from './pages/login.tsx';
import { LogsPage } from './pages/logs.tsx';
import { OverviewPage } from './pages/overview.tsx';
import { SettingsPage } from './pages/settings.tsx';
import { Empty, Notice } from './parts/basics.tsx';
import { ClusterName } from './parts/cluster-name.tsx';
import { Icon, type IconName } from './parts/icon.tsx';
import { RingPage } from './ring/page.tsx';
import { linkTo, route } from './route.ts';
import { SearchPage } from './search/page.tsx';
import { useShared } from './shared-value.ts';
import { SimulatorPage } from './simulator/page.tsx';
import { theme, toggleTheme } from './theme.ts';
import { UsersPage } from './users/page.tsx';
import { verdictOf } from './verdict.ts';

interface Page {
  readonly name: IconName;
  readonly title: string;
  readonly about: string;
  readonly Body: ComponentType<PageProps>;
}

const PAGES: readonly Page[] = [
  {
    name: 'overview',
    title: 'Overview',
    about: 'What the cluster is doing now',
    Body: OverviewPage,
  },
  { name: 'keys', title: 'Keys', about: 'Find, read and edit what is stored', Body: KeysPage },
  {
    name: 'search',
    title: 'Search',
    about: 'The search indexes, and queries on them',
    Body: SearchPage,
  },
  { name: 'memory', title: 'Memory', about: 'What fills the store', Body: MemoryPage },
  {
    name: 'activity',
    title: 'Activity',
    about: 'What is hot or slow, and who is connected',
    Body: ActivityPage,
  },
  {
    name: 'etcd',
    title: 'etcd',
    about: "The keys of etcd's API, and their history",
    Body: EtcdPage,
  },
  { name: 'console', title: 'Console', about: 'The commands of kv client', Body: ConsolePage },
  {
    name: 'ring',
    title: 'Ring',
    about: 'Which group owns a key, and where the groups live',
    Body: RingPage,
  },
  {
    name: 'latency',
    title: 'Latency',
    about: 'How long requests take, and where',
    Body: LatencyPage,
  },
  {
    name: 'users',
    title: 'Users',
    about: 'Who may do what, and what was refused',
    Body: UsersPage,
  },
  { name: 'settings', title: 'Settings', about: 'How the cluster is set up', Body: SettingsPage },
  { name: 'logs', title: 'Logs', about: 'The last lines of every node', Body: LogsPage },
  { name: 'audit', title: 'Audit', about: 'Who changed the cluster, and when', Body: AuditPage },
  {
    name: 'simulator',
    title: 'Simulator',
    about: "The server's own code under simulated faults, run in your browser",
    Body: SimulatorPage,
  },
];

/** The form needs no view of the cluster, so it is not the body. */
const LOGIN: Page = {
  name: 'keys',
  title: 'Log in',
  about: 'As a user of this cluster',
  Body: () => null,
};

export function App() {
  const { page: name, query } = useShared(route);
  const state = useShared(live);
  const who = useShared(me);
  const needsLogin = who === 'nobody' || name === 'login';
  const page = needsLogin ? LOGIN : (PAGES.find((each) => each.name === name) ?? PAGES[0]!);
  // Rights may change, so each page asks again. A failure is repeated with the next view.
  useEffect(() => void refreshMe(), [name, who === null && state.receivedAt]);
  const heading = useRef<HTMLHeadingElement>(null);
  const shown = useRef(page);
  useEffect(() => {
    document.title = `${page.title} · APEX-KV`;
    if (shown.current === page) return;
    shown.current = page;
    // Tells screen readers that the page has changed, unless the page took the focus itself.
    if (!document.activeElement?.closest('main')) heading.current?.focus();
    scrollTo(0, 0);
  }, [page]);
  return (
    <div class="shell">
      <Sidebar current={page} state={state} />
      <main>
        <div class="page-head">
          <h1 ref={heading} tabIndex={-1}>
            {page.title}
          </h1>
          <p>{page.about}</p>
          <ClusterName />
        </div>
        <Connection state={state} />
        {needsLogin && <LoginForm />}
        {!needsLogin && state.view === null && <Empty title="Connecting to the node…" />}
        {state.view !== null && (
          <page.Body view={state.view} timeline={state.timeline} query={query} />
        )}
      </main>
    </div>
  );
}

function Sidebar({ current, state }: { current: Page; state: Live }) {
  const other = useShared(theme) === 'dark' ? 'light' : 'dark';
  const { view, isLost } = state;
  const who = useShared(me);
  const verdict = view === null || isLost || who === 'nobody' ? null : verdictOf(view);
  const links = useRef<HTMLElement>(null);
  // On a phone the links do not all fit. `scrollIntoView` would also move where Tab starts.
  useEffect(() => {
    const bar = links.current!;
    const shown = bar.querySelector<HTMLElement>('[aria-current=page]');
    if (shown) bar.scrollLeft = shown.offsetLeft - (bar.clientWidth - shown.clientWidth) / 2;
  }, [current]);
  return (
    <header class="sidebar">
      <a class="brand" href={linkTo('overview')}>
        <img src={logo} alt="" width="28" height="28" />
        APEX-KV
      </a>
      <nav ref={links} aria-label="Pages">
        {PAGES.map(({ name, title }) => (
          <a key={name} href={linkTo(name)} aria-current={title === current.title && 'page'}>
            <Icon name={name} />
            {title}
          </a>
        ))}
      </nav>
      {who !== null && who !== 'nobody' && <Account who={who} />}
      <div class="sidebar-foot">
        <div class="pulse">
          <span class={`status ${verdict?.tone ?? 'idle'}`} role="status">
            {verdict?.word.split(',')[0] ?? 'Not connected'}
          </span>
          {view !== null && <small>as node {view.self} sees it</small>}
        </div>
        <button
          type="button"
          class="plain"
          aria-label={`Use the ${other} theme`}
          onClick={toggleTheme}
        >
          <Icon name={other} />
        </button>
      </div>
    </header>
  );
}

function Successors({ nodes }: { nodes: readonly NodeAddress[] }) {
  const links = nodes.map(({ node, url }, at) => (
    <span key={node}>
      {at === 0 ? ' Other dashboards: ' : ', '}
      <a href={dashboardOf(url)}>node {node}</a>
    </span>
  ));
  return <>{links}</>;
}

function Connection({ state: { view, isLost, url, home, receivedAt } }: { state: Live }) {
  if (isLost) {
    return (
      <Notice tone="bad" title="No node answers">
        The page keeps trying. {view !== null && `It shows the cluster as of ${clock(receivedAt)}.`}
        {view !== null && <Successors nodes={successorsIn(view, home)} />}
      </Notice>
    );
  }
  if (view !== null && isRemoved(view)) {
    return (
      <Notice tone="warn" title={`Node ${view.self} is not a member`}>
        It serves no keys, and its view may be old.
        <Successors nodes={successorsIn(view, view.self)} />
      </Notice>
    );
  }
  if (url === HOME_URL) return null;
  return (
    <Notice tone="warn" title={`Node ${home}, which served this page, does not answer`}>
      The page now follows node {view?.self}. For keys, the console and the simulator, open{' '}
      <a href={dashboardOf(url)}>the dashboard of node {view?.self}</a>.
    </Notice>
  );
}
