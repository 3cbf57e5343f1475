/** `npm run test:ui`: every page in Chromium, against one real cluster. */

import { after, suite } from 'node:test';
import { activityTests } from './activity.ts';
import { auditTests } from './audit.ts';
import { Site } from './browser.ts';
import { busyKeyTests } from './busy-keys.ts';
import { changeTests } from './changes.ts';
import { clusterTests, failureTests } from './cluster.ts';
import { collectionTests } from './collections.ts';
import { consoleTests } from './console.ts';
import { etcdTests } from './etcd.ts';
import { findingTests } from './finding.ts';
import { groupTests } from './groups.ts';
import { keyTests } from './keys.ts';
import { limitTests, smallMachineTests } from './limits.ts';
import { loginTests } from './login.ts';
import { memberTests } from './members.ts';
import { memoryTests } from './memory.ts';
import { proxyTests } from './proxy.ts';
import { searchTests } from './search.ts';
import { settingTests } from './settings.ts';
import { simulatorTests } from './simulator.ts';
import { standbyTests } from './standby.ts';
import { userTests } from './users.ts';

const site = await Site.open();
after(async () => {
  await site.close().catch((error) => {
    // node:test prints the error of a file's own hook, but exits with 0.
    process.exitCode = 1;
    throw error;
  });
});

const IN_TURN = { concurrency: 1 };

// These mostly wait, for a page's next update or for an election. So they run side by side.
suite('clusters', { concurrency: 3 }, () => {
  suite('the shared one', IN_TURN, () => {
    suite('overview, ring, latency and logs', () => clusterTests(site));
    suite('failing nodes', () => failureTests(site));
  });
  suite('their own', IN_TURN, () => {
    suite('members', () => memberTests(site));
    suite('login', () => loginTests(site));
    suite('groups', () => groupTests(site));
    suite('standby', () => standbyTests(site));
  });
  suite('single nodes', IN_TURN, () => {
    suite('a small machine', () => smallMachineTests(site));
    suite('a full memory', () => limitTests(site));
  });
});
suite('console', () => consoleTests(site));
suite('etcd', () => etcdTests(site));
suite('activity and backups', () => activityTests(site));
suite('settings', () => settingTests(site));
suite('memory', () => memoryTests(site));
suite('finding keys', () => findingTests(site));
suite('collections', () => collectionTests(site));
suite('JSON and search', () => searchTests(site));
suite('busy keys', () => busyKeyTests(site));
suite('live changes', () => changeTests(site));
suite('behind nginx', () => proxyTests(site));
suite('simulator', () => simulatorTests(site));
suite('keys', () => keyTests(site));
// These come last: a cluster that has had users takes a proxy's password for its own.
suite('audit', () => auditTests(site));
suite('users', () => userTests(site));
