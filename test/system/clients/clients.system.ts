/** Checks the client libraries. clients/conformance/README.md describes the tests. */
import { describe } from 'node:test';
import { systemTest } from '../harness/fixture.ts';
import { corpus } from './corpus.ts';
import { counters } from './counters.ts';
import { lockCommandTests } from './lock-command.ts';
import { lockExampleTests } from './lock-examples.ts';
import { locks } from './locks.ts';
import { packageTests } from './packages.ts';
import { pubsub } from './pubsub.ts';
import { restore } from './restore.ts';
import { rollout } from './rollout.ts';
import { secureTests } from './secure.ts';
import { bugTests, exampleTests, testServerCorpus } from './test-server.ts';

// The first track compiles, and the others mostly wait, so they run side by side.
describe('clients', { concurrency: true }, () => {
  describe('track 1', { concurrency: 1 }, () => {
    packageTests();
    exampleTests();
    bugTests();
  });
  describe('track 2', { concurrency: 1 }, () => {
    systemTest('corpus: every library passes the scripts, with fake and real nodes', corpus);
    systemTest('counters: every increment counts once while leaders are killed', counters);
    systemTest('locks: tokens only rise, and no former holder writes', locks);
    lockCommandTests();
    lockExampleTests();
  });
  describe('track 3', { concurrency: 1 }, () => {
    secureTests();
    systemTest('pubsub: messages come once and in order, or a gap is announced', pubsub);
    systemTest('restore: it refuses calls, and mirrors and observers outlast it', restore);
    systemTest('rollout: no call fails through an upgrade, TLS and new credentials', rollout);
    systemTest('test-corpus: the test server passes the scripts for real nodes', testServerCorpus);
  });
});
