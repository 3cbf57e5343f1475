import { SAMPLES } from '../../../../sim/workloads/draws/calls/samples.ts';
import { latin1 } from '../../../../src/core/commands/arguments.ts';
import { ABSOLUTE_MS_MIN, type Words } from '../random-commands.ts';
import type { TypeTest } from './index.ts';

/** Those that Redis 7.2 reads. A stream's blocks would show in the replies to other commands. */
const PAYLOADS = Object.entries(SAMPLES)
  .filter(([name]) => !/times|stream/.test(name))
  .map(([, bytes]) => latin1(bytes));

/** The options and errors of RESTORE. dumps.ts in the folder above compares the values. */
export const DUMPS: TypeTest = {
  kinds(draw) {
    const option = (): Words =>
      draw.pick([
        ['REPLACE'],
        ['replace'],
        ['IDLETIME', draw.integer('0', '100', '-1')],
        ['FREQ', draw.integer('0', '255', '256', '-1')],
      ]);
    const restore = (): Words => {
      const [time, ...absolute] = draw.pick([
        [draw.integer('0', '0', '0', '-1')],
        [draw.integer('0', '1', `${ABSOLUTE_MS_MIN}`), 'ABSTTL'],
      ]);
      const payload = draw.pick(PAYLOADS).slice(draw.pick([0, 0, 0, 0, 0, 1, -9]));
      const name = draw.below(8) === 0 ? 'RESTORE-ASKING' : 'RESTORE';
      return [name, draw.key(), time!, payload, ...absolute, ...draw.some(3, option).flat()];
    };
    return draw.level < 5 ? [] : [() => [restore()], () => [['DUMP', draw.key()]]];
  },
  probes: [],
  // The servers choose other encodings.
  views: { DUMP: ({ value }) => `${value === null}` },
};
