/**
 * An otherwise idle node serves one request after another. Finished requests no longer count
 * against its limits, and no limit is smaller than a single request.
 *
 * Random clients switch nodes after a refusal, so they would miss a node that refuses forever.
 */

import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';

/** Together they exceed a small limit on waiting requests. */
const REQUESTS = 40;
const VALUE_BYTES = [10, 3_000, 20_000, 20_000];

export function sequentialRequests(scenario: Scenario, stream: Stream): void {
  const node = stream.pick(scenario.world.nodes);
  const client = scenario.connect(node, 'alone');
  for (let n = 0; n < REQUESTS && !client.isClosed; n++) {
    const value = 'x'.repeat(stream.pick(VALUE_BYTES));
    client.retry(() => client.put('alone', value), `idle node ${node} refuses a write`);
  }
  client.close();
}
