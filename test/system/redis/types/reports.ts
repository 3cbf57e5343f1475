/** The commands of feature level 5 that describe a node or a key. */
import type { TypeTest } from './index.ts';

/** Neither server syncs in this test, and neither has its latency monitor on. */
const LINES = [
  ...['WAITAOF 0 0 0', 'WAITAOF 1 0 0', 'WAITAOF 2 0 0', 'WAITAOF x 0 0', 'WAITAOF 0 -1 0'],
  ...['WAITAOF 0 x 0', 'WAITAOF 0 0 x', 'WAITAOF 0 0 -1', 'ROLE', 'ROLE x', 'MEMORY STATS'],
  ...['LATENCY LATEST', 'LATENCY HISTORY command', 'LATENCY GRAPH command', 'LATENCY RESET'],
  ...['LATENCY RESET command x', 'LATENCY HISTOGRAM nosuch', 'LATENCY DOCTOR', 'LATENCY nosuch'],
  ...['CONFIG GET latency-monitor-threshold', 'CONFIG SET latency-monitor-threshold -1'],
  'CONFIG SET latency-tracking x',
];

export const REPORTS: TypeTest = {
  kinds: (draw) =>
    draw.level < 5
      ? []
      : [
          // Two commands are not wrapped in a script, which could not call these.
          () => [draw.pick(LINES).split(' '), ['OBJECT', draw.pick(['FREQ', 'freq']), draw.key()]],
          // Redis shares small integers.
          () => [['OBJECT', 'REFCOUNT', draw.pick(['k:none', 'x:long'])]],
        ],
  probes: [],
  views: {
    ROLE: ({ items }) => items.map(({ kind, value }) => (kind === '$' ? value : kind)).join(),
    MEMORY: (_, words) => (words[1] === 'STATS' ? '' : null),
    LATENCY: (_, words) => (words[1] === 'DOCTOR' ? '' : null),
  },
};
