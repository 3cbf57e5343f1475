/**
 * A node shuts down while a client sends one request after another. The node answers each until it
 * sends the client elsewhere, because the outcome of an unanswered request is unknown. There are
 * two exceptions: the request travels so long that the client counts as idle, or the reply is lost
 * when the process exits.
 */

import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';
import { awaitRestart } from './recovery.ts';

/** Longer than any request timeout. */
const ANSWERED = { ms: 10_000, stepUs: 200 };
/** A little less than a stopping node waits for a connection's next request. */
const IDLE_US = 90_000;

export function gracefulStop(scenario: Scenario, stream: Stream): void {
  const node = stream.pick(scenario.world.nodes);
  const sentUs = [scenario.nowUs()];
  const client = scenario.connect(node, 'part');
  scenario.wait(() => client.isConnected, ANSWERED);
  scenario.shutDown(node);
  do {
    sentUs.push(scenario.nowUs());
    client.get('part');
  } while (client.answer(ANSWERED)?.code === null);
  const hasArrived = client.connection.takenBytes() === client.sentBytes;
  const seemedIdle = scenario.nowUs() - sentUs.at(-2)! >= IDLE_US;
  const isException = hasArrived ? client.connection.isCutShort() : seemedIdle;
  const message = `node ${node} stops and leaves a request unanswered`;
  scenario.check(client.reply !== null || isException, message);
  client.close();
  awaitRestart(scenario, node, { ms: 30_000, stepUs: 20_000 });
}
