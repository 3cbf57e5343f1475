/** `npm run test:ui`: every page in Chromium, against one real cluster. */
import { after, suite } from 'node:test';
import { Site } from './browser.ts';
import { changeTests } from './changes.ts';
import { clusterTests, failureTests } from './cluster.ts';
import { collectionTests } from './collections.ts';
import { consoleTests } from './console.ts';
import { groupTests } from './groups.ts';
import { keyTests } from './keys.ts';
import { loginTests } from './login.ts';
import { memberTests } from './members.ts';
import { proxyTests } from './proxy.ts';
import { simulatorTests } from './simulator.ts';

const site = await Site.open();
after(() => site.close());

suite('overview, ring, latency and logs', () => clusterTests(site));
suite('console', () => consoleTests(site));
suite('collections', () => collectionTests(site));
suite('live changes', () => changeTests(site));
suite('behind nginx', () => proxyTests(site));
suite('login', () => loginTests(site));
suite('simulator', () => simulatorTests(site));
suite('failing nodes', () => failureTests(site));
suite('members', () => memberTests(site));
suite('groups', () => groupTests(site));
// Last, because a million keys make restarts slow.
suite('keys', () => keyTests(site));
