/** The cluster and the verbs of the tests of redelivery. */

import { heldElements } from '../../../src/core/features/redelivery/draft-pops.ts';
import { USUAL_NAMED } from '../../../src/core/named-settings.ts';
import { type Knobs, startThree } from '../directed.ts';
import { type RedisCommand, ScriptedRedisClient, shown } from '../redis-client.ts';

export const REDELIVER_MS = 2000;
/** The reset of a client that names no library may be its way to close. */
export const PYTHON = 'CLIENT SETINFO LIB-NAME redis-py';

export function startHolding(knobs: Knobs = {}, redeliverPrefixes: string[] = []) {
  const settings = { named: { ...USUAL_NAMED, redeliverPrefixes }, ...knobs.settings };
  const started = startThree({ redeliverMs: REDELIVER_MS, ...knobs, settings });
  const { scenario, connect } = started;
  const say = (client: ScriptedRedisClient, ...commands: RedisCommand[]): string => {
    client.send(commands);
    return shown(client.read(commands.length).at(-1)!);
  };
  const ask = (...commands: RedisCommand[]) => say(connect(scenario.awaitLeader()), ...commands);
  const leaders = () => scenario.replicas().filter(({ raft }) => raft.leading !== null);
  const held = () => leaders().reduce((sum, { store }) => sum + heldElements(store), 0);
  let hosts = 0;
  /** A client of a named library on a host of its own, whose machine takes no reply. */
  const deaf = (node: number, ...commands: RedisCommand[]) => {
    const [client, before] = [new ScriptedRedisClient(scenario, node, `host-${++hosts}`), held()];
    say(client, PYTHON);
    client.connection.read(false);
    client.send(commands);
    scenario.until(() => held() > before);
    scenario.pass(30);
    return client;
  };
  const settle = (ms = 4 * REDELIVER_MS) =>
    scenario.until(() => scenario.replicas().every(({ store }) => heldElements(store) === 0), {
      ms,
    });
  return { ...started, say, ask, held, deaf, settle };
}
