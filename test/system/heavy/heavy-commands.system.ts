/**
 * Sends every command of the table with its heaviest inputs. None may cost a leader its place.
 *
 * 1. Each row runs on one node, where no turn may be long enough for an election. The measure is CPU
 *    time, so other work on the machine does not fail these tests.
 * 2. Typical rows also run on three nodes, at the leader and at a follower, where there must also be
 *    no election.
 * 3. The size `short` gives heavy input to one form of a share of the rows, which the seed chooses.
 *    It checks that the forms of all rows are well-formed.
 */
import { COMMANDS } from '../../../src/core/protocol/resp/table.ts';
import { shared, sideBySide, systemTest } from '../harness/fixture.ts';
import { chooseSeed, sized } from '../harness/size.ts';
import { runNative } from './native.ts';
import { type Breadth, RowTrial } from './row-trial.ts';
import { ROLES } from './target.ts';
import { bootWithProbes, TimedNode } from './timed-node.ts';

/** One in so many trials gets heavy input. */
const STRIDE = sized(13, 1);
// biome-ignore format: a list
const TYPICAL = [
  'get', 'set', 'append', 'mget', 'mset', 'del', 'keys', 'setrange', 'hset', 'hgetall', 'lpush',
  'lrange', 'blpop', 'sunionstore', 'zadd', 'zrange', 'xadd', 'xrange', 'eval', 'publish',
];
/** That command is meant to cost the leader its place. */
const ROWS = COMMANDS.filter(({ name }) => name !== 'sentinel|failover');

const seed = chooseSeed();
const round = Math.floor(seed / STRIDE);
const isChosen = (position: number): boolean => (position + seed) % STRIDE === 0;

/** Every other row, on a node of its own. */
const lane = (parity: number) => (): void => {
  const oneNode = shared((fixture) => bootWithProbes(fixture, 1));
  for (const [at, row] of ROWS.entries()) {
    if (at % 2 !== parity) continue;
    const claim = isChosen(at) ? 'no turn is too long' : 'its forms are well-formed';
    systemTest(`${row.name.replace('|', ' ')}: ${claim}`, async () => {
      const node = await TimedNode.find(await oneNode(), 'leader');
      const trial = new RowTrial(row, node);
      if (!isChosen(at)) return await trial.checkForms();
      await trial.run(sized<Breadth>('one', 'each', 'all'), round);
      return await node.finish();
    });
  }
};

sideBySide(lane(0), lane(1));

const threeNodes = shared((fixture) => bootWithProbes(fixture, 3));
const TRIALS = ROLES.flatMap((role) => [...TYPICAL, 'native'].map((name) => ({ name, role })));

for (const { name, role } of TRIALS.filter((_, at) => isChosen(at))) {
  systemTest(`${name} at the ${role}: there is no election`, async () => {
    const node = await TimedNode.find(await threeNodes(), role);
    if (name === 'native') await runNative(node);
    else {
      const trial = new RowTrial(ROWS.find((row) => row.name === name)!, node);
      await trial.run(sized<Breadth>('one', 'one', 'each'), round);
    }
    return await node.finish();
  });
}
