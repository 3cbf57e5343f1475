/**
 * Clients send transactions and calls while a leader loses power. These flush database 0, which the
 * random phase cannot: it would remove the keys of the recorded clients.
 */

import { flushAll } from '../../workloads/entries/raw-commands.ts';
import { CallClient } from '../../workloads/native/call-client.ts';
import { TransactionClient } from '../../workloads/native/transaction-client.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';
import { awaitRecovery } from './recovery.ts';

const APPLY_MS = 500;
const INTERVAL_MS = 40;

export function transactionsWithFlush(scenario: Scenario, stream: Stream): void {
  const { cluster, reachable: nodes } = scenario;
  // An earlier scenario leaves keys of 64 KiB. One scan of them is more than the run's budgets allow.
  for (const group of scenario.groups) scenario.proposeAtLeader([flushAll()], group);
  scenario.pass(APPLY_MS);
  const clients = [
    new TransactionClient({ name: 'f0', cluster, nodes, mayFlush: true }),
    new CallClient({ name: 'f1', cluster, nodes, mayFlush: true }),
  ];
  for (const client of clients) client.start(INTERVAL_MS);
  scenario.pass(stream.between(300, 1_000));
  const leader = scenario.leader(stream.pick(scenario.groups));
  if (leader !== null) scenario.powerCycle([leader]);
  scenario.pass(scenario.timeouts(3));
  for (const client of clients) client.end();
  awaitRecovery(scenario);
  scenario.checkTransactions();
}
