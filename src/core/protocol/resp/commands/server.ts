/** The small commands about the server. */

import { SINCE } from '../../../capabilities.ts';
import { error, NOT_AN_INTEGER } from '../../../commands/replies.ts';
import { LOCAL, NO_KEY, translated } from '../../../commands/row.ts';
import { type Answer, localCommands, timeoutFault } from '../local.ts';
import { NO_CLUSTER } from './cluster.ts';
import { info } from './info.ts';
import { moduleList } from './modules.ts';
import { role } from './role.ts';

const NO_SYNC = 'ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.';

const time: Answer =
  ({ server }) =>
  (out) => {
    const { wallMs } = server.status();
    out.array(2);
    out.string(`${Math.floor(wallMs / 1000)}`);
    out.string(`${Math.floor(wallMs % 1000) * 1000}`);
  };

/** Its reply follows those of earlier writes, which a quorum has by then. So it need not wait. */
const wait: Answer = ({ args, server }) => {
  if (args.integer(1) === null) return NOT_AN_INTEGER;
  return timeoutFault(args.integer(2)) ?? ((out) => out.integer(server.status().syncedReplicas));
};

/** The cluster is the server: one disk of the quorum counts as its own, and the others as replicas. */
const waitForSync: Answer = ({ args, server }) => {
  const local = args.integer(1);
  if (local === null) return NOT_AN_INTEGER;
  if (local !== 0 && local !== 1) {
    return error('ERR value is out of range, value must between 0 and 1');
  }
  if ((args.integer(2) ?? -1) < 0) return error('ERR value is out of range, must be positive');
  return (
    timeoutFault(args.integer(3)) ??
    ((out) => {
      const { isDurable, syncedReplicas } = server.status();
      if (local === 1 && !isDurable) return out.error(NO_SYNC);
      out.array(2);
      out.integer(Number(isDurable));
      out.integer(isDurable ? syncedReplicas : 0);
    })
  );
};

const memoryStats: Answer =
  ({ server }) =>
  (out) => {
    const { storeBytes, databases } = server.status().sizes();
    const keys = databases.reduce((sum, database) => sum + database.keys, 0);
    const fields = Object.entries({
      'total.allocated': storeBytes,
      'keys.count': keys,
      'keys.bytes-per-key': keys === 0 ? 0 : Math.floor(storeBytes / keys),
      'dataset.bytes': storeBytes,
    });
    out.fields(fields);
  };

const NOT_BUSY = error('NOTBUSY No scripts in execution right now.');

// biome-ignore format: a table
export const LOCAL_SCRIPT_COMMANDS = [
  ...localCommands('scripting', [
    ['SCRIPT|KILL', 2, LOCAL, NO_KEY, () => NOT_BUSY, 'Returns an error, because a script stops by itself when it exceeds its budget'],
  ]),
  ...translated<Answer>('scripting', SINCE.functions, [
    ['FUNCTION|KILL', 2, LOCAL, NO_KEY, () => NOT_BUSY, 'Returns an error, because a function stops by itself when it exceeds its budget'],
  ]),
];

// biome-ignore format: a table
export const SERVER_COMMANDS = localCommands('server', [
  ['INFO [section ...]', -1, LOCAL, NO_KEY, info, "Returns the node's state and statistics"],
  ['TIME', 1, LOCAL, NO_KEY, time, "Returns the time on the node's clock"],
  ['WAIT replicas timeout', 3, LOCAL, NO_KEY, wait,
    'Counts the followers that have every acknowledged write'],
  ['CLUSTER subcommand [argument ...]', -2, LOCAL, NO_KEY, () => NO_CLUSTER,
    'Returns an error unless the setting cluster-mode is on'],
  ['MODULE|LIST', 2, LOCAL, NO_KEY, moduleList, 'Lists the modules of Redis 8 whose commands are built in'],
]);

// biome-ignore format: a table
export const REPORT_COMMANDS = translated<Answer>('server', SINCE.serverReports, [
  ['WAITAOF numlocal numreplicas timeout', 4, LOCAL, NO_KEY, waitForSync,
    'Counts the disks that have synced every acknowledged write'],
  ['ROLE', 1, LOCAL, NO_KEY, role, 'Says whether the node reports as a master or as a replica'],
  ['MEMORY|STATS', 2, LOCAL, NO_KEY, memoryStats, 'Counts the keys and their bytes'],
]);
