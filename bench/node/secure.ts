/**
 * `npm run bench -- secure`: what TLS and a restricted user cost in server CPU per request.
 *
 * Each case has a single node of its own on the native net. A second plain node shows how much
 * equal cases differ.
 */
import { randomUUID } from 'node:crypto';
import { WIRES } from '../../src/cli/bench/plan.ts';
import { defineBenchmark } from '../driver/benchmark.ts';
import { reportOf } from '../driver/contest.ts';
import { callAt, type Server } from '../driver/contestant.ts';
import * as flag from '../driver/flags.ts';
import { GETS, nativeFill, nativeHelper, nativeLoad, PUTS } from '../driver/loads.ts';
import { nodes } from '../driver/nodes.ts';
import { measureRows, type Row } from '../driver/rows.ts';

/** The load's keys match only the last of the three prefixes. */
const RULES = ['on', '~cache:*', '~job:*', '~key:*', '+@all', '-@admin'];

const FLAGS = {
  ...flag.SHAPE,
  rounds: flag.rounds(9),
  netThread: {
    ...flag.text('<when>', 'of the nodes: on or off', 'off'),
    parse: (when: string) => (/^(on|off)$/.test(when) ? when : flag.expected('on or off')),
  },
};

export const benchmark = defineBenchmark(FLAGS, async ({ ops, rounds, netThread, ...shape }) => {
  nativeHelper(true);
  const options = {
    flags: ['--net', 'native', '--net-thread', netThread],
    fill: nativeFill(shape),
  };
  const login = { user: 'bench', password: randomUUID() };
  const addUser = async (server: Server) => {
    await callAt(server, 'ACL', 'SETUSER', login.user, `>${login.password}`, ...RULES);
    server.access = { tls: null, login };
    await options.fill(server);
  };
  const plain = nodes('plain', options);
  const pairs: Row['pairs'] = [
    [nodes('plain again', options), plain],
    [nodes('TLS', { ...options, hasTls: true }), plain, { cpuUs: { max: 1.5 } }],
    [nodes('restricted user', { ...options, fill: addUser }), plain, { cpuUs: { max: 1.1 } }],
  ];
  const rows = WIRES.flatMap((wire) =>
    Object.entries({ SET: PUTS, GET: GETS }).map(([name, mix]) => ({
      name: `${name}, ${wire === 'resp' ? 'RESP' : 'frames'}`,
      load: nativeLoad({ ...shape, wire, mix, operations: ops }),
      pairs,
    })),
  );
  return reportOf(await measureRows(rows, { rounds, warmUps: 1 }), { cpuUs: 'CPU µs' });
});
