/** The small commands about the server. */
import { flushFault } from '../../../commands/functions/changes.ts';
import { EMPTY_ARRAY, error, NOT_AN_INTEGER, OK } from '../../../commands/replies.ts';
import { LOCAL, NO_KEY, translated } from '../../../commands/row.ts';
import { LEVEL_5 } from '../../../settings.ts';
import { type Answer, localCommands } from '../local.ts';
import { info } from './info.ts';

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
  const timeout = args.integer(2);
  if (timeout === null) return error('ERR timeout is not an integer or out of range');
  if (timeout < 0) return error('ERR timeout is negative');
  return (out) => out.integer(server.status().syncedReplicas);
};

const cluster: Answer = () => error('ERR This instance has cluster support disabled');

const functionFlush: Answer = ({ args }) => {
  const fault = flushFault(args);
  return fault === null ? OK : error(fault);
};

const NOT_BUSY = error('NOTBUSY No scripts in execution right now.');

// biome-ignore format: a table
export const LOCAL_SCRIPT_COMMANDS = [
  ...localCommands('scripting', [
    ['SCRIPT|KILL', 2, LOCAL, NO_KEY, () => NOT_BUSY, 'Fails: a script ends by itself at its budget'],
  ]),
  ...translated<Answer>('scripting', LEVEL_5, [
    ['FUNCTION|KILL', 2, LOCAL, NO_KEY, () => NOT_BUSY, 'Fails: a function ends by itself at its budget'],
  ]),
];

// biome-ignore format: a table
export const SERVER_COMMANDS = localCommands('server', [
  ['INFO [section ...]', -1, LOCAL, NO_KEY, info, 'Describes the node'],
  ['TIME', 1, LOCAL, NO_KEY, time, "Returns the node's clock"],
  ['WAIT replicas timeout', 3, LOCAL, NO_KEY, wait,
    'Counts the followers that have every acknowledged write'],
  ['CLUSTER subcommand [argument ...]', -2, LOCAL, NO_KEY, cluster,
    'Reports that this is not a Redis Cluster'],
  ['MODULE|LIST', 2, LOCAL, NO_KEY, () => EMPTY_ARRAY, 'Returns no modules'],
]);

/** Only below feature level 5, which has another row of this name. */
// biome-ignore format: a table
export const EARLIER_COMMANDS = localCommands('server', [
  ['FUNCTION|FLUSH [ASYNC | SYNC]', -2, LOCAL, NO_KEY, functionFlush,
    'Succeeds: there are no functions'],
]);
