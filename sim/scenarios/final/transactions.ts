/**
 * Clients send transactions while a leader loses power. These include FLUSH, which the random
 * phase cannot have: it would remove the keys of the recorded clients.
 */
import { encodeCommand } from '../../../src/core/command.ts';
import { OPERATION } from '../../../src/core/types.ts';
import { TransactionClient } from '../../run/transaction-client.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';
import { awaitRecovery } from './recovery.ts';

const APPLY_MS = 500;
const INTERVAL_MS = 40;

export function transactionsWithFlush(scenario: Scenario, stream: Stream): void {
  const { cluster, reachable: nodes } = scenario;
  // An earlier scenario leaves keys of 64 KiB. One scan of them is more than the run's budgets allow.
  const flush = encodeCommand({ operation: OPERATION.FLUSH_ALL });
  for (const group of scenario.groups) scenario.proposeAtLeader([flush], group);
  scenario.pass(APPLY_MS);
  const clients = ['f0', 'f1'].map(
    (name) => new TransactionClient({ name, cluster, nodes, mayFlush: true }),
  );
  for (const client of clients) client.start(INTERVAL_MS);
  scenario.pass(stream.between(300, 1_000));
  const leader = scenario.leader(stream.pick(scenario.groups));
  if (leader !== null) scenario.powerCycle([leader]);
  scenario.pass(scenario.timeouts(3));
  for (const client of clients) client.end();
  awaitRecovery(scenario);
  scenario.checkTransactions();
}
