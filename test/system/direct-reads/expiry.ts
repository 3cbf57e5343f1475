/** A lent connection sees a key until its deadline, and never after it. */
import { demand } from '../harness/verdict.ts';
import { type Clusters, DIRECT_READS, type Node, turnReads } from './nodes.ts';
import { bulk, command, shown, Wire } from './wire.ts';

/** Longer than a permit, so that the reader answers at first. */
const TTL_MS = 1200;
/** The nodes' clocks are this machine's, but log time follows them in steps. */
const SLACK_MS = 5;

export async function expiry(clusters: Clusters): Promise<string> {
  const counts = await Promise.all((await clusters.readers()).map(readPastDeadline));
  return `reads before the deadline, direct and left to the core: ${counts.join('; ')}`;
}

async function readPastDeadline(node: Node): Promise<string> {
  const key = `expiry:${node.id}`;
  const wire = await Wire.open(node, 'resp');
  const before = await node.samples();
  const deadline = Date.now() + TTL_MS;
  await wire.call('SET', key, 'alive', 'PXAT', `${deadline}`);
  for (let round = 0, sentAt = 0; sentAt < deadline + 20 * SLACK_MS; round++) {
    const [name, head] = round % 2 === 0 ? ['GET', ''] : ['MGET', '*1\r\n'];
    sentAt = Date.now();
    const reply = await wire.one(command(name, key));
    const isRight =
      reply === head + bulk('alive')
        ? sentAt <= deadline + SLACK_MS
        : reply === `${head}$-1\r\n` && Date.now() >= deadline - SLACK_MS;
    demand(isRight, `${node.name}: ${shown(reply)}, ${sentAt - deadline} ms after the deadline`);
  }
  wire.close();
  const after = await node.samples();
  const [direct, returned] = [DIRECT_READS, turnReads('expiring')].map(
    (series) => after.get(series)! - before.get(series)!,
  );
  demand(direct! > 0, `${node.name}: no direct read`);
  return `${direct} and ${returned} at ${node.name}`;
}
