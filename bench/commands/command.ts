/**
 * `npm run bench -- commands`: the CPU time of every command, against Valkey's. A command that Valkey lacks
 * is compared with itself at a tenth of the size. `--only` adds the other interfaces.
 */
import { CannotRun, defineBenchmark, joinReports } from '../driver/benchmark.ts';
import * as flag from '../driver/flags.ts';
import { NATIVE, nodes } from '../driver/nodes.ts';
import { redis } from '../driver/redis.ts';
import { measureEtcd, measureHttp, measureLibraries, measureTools } from './interfaces.ts';
import { LOADS } from './loads.ts';
import { rankCommands } from './ranking.ts';

const FLAGS = {
  only: flag.names(['commands', 'etcd', 'http', 'libraries', 'tools'], ['commands']),
  match: flag.text('<regexp>', 'commands: only those whose names match, such as ^z', ''),
  against: flag.TREES,
  rounds: flag.rounds(1),
  ms: flag.integer("commands: the node's CPU time in a run", 20),
  ops: flag.integer('etcd and http: requests in a run', 20_000),
  keys: flag.integer('tools: keys', 1_000_000),
  server: flag.SERVER,
};

/** Valkey's work would otherwise spill from one load into the next. */
const SETTINGS = { 'auto-aof-rewrite-percentage': 0, 'lazyfree-lazy-user-flush': 'no' };

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  const { only, against, rounds, ms } = flags;
  const ours = [
    nodes('this tree', { flags: NATIVE }),
    ...against.map((tree) => nodes(tree, { tree, flags: NATIVE })),
  ];
  const loads = LOADS.filter(({ name }) => new RegExp(flags.match, 'i').test(name));
  if (loads.length === 0) throw new CannotRun(`no command with a load matches ${flags.match}`);
  const valkey = () => redis('Valkey', { program: flags.server, settings: SETTINGS });
  return joinReports({
    commands:
      only.includes('commands') &&
      (await rankCommands({ loads, nodes: ours, valkey: valkey(), rounds, ms })),
    etcd: only.includes('etcd') && (await measureEtcd(flags)),
    http: only.includes('http') && (await measureHttp(ours, flags)),
    libraries: only.includes('libraries') && (await measureLibraries()),
    tools: only.includes('tools') && (await measureTools(flags)),
  });
});
