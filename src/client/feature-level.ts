/** Asks a cluster for its feature level in Redis' protocol. */

import { SINCE } from '../core/capabilities.ts';
import { type RespReply, textOf } from '../core/protocol/resp/client.ts';
import { codeOf } from './refusals.ts';
import type { Commands } from './resp-caller.ts';

interface Cluster {
  readonly database: number;
  /** It may repeat the commands. */
  send(commands: Commands): Promise<RespReply[]>;
}

export async function featureLevelOf(cluster: Cluster): Promise<number> {
  // After a read, the node knows the level. A user may lack the right to either command.
  const [, info] = await cluster.send([['DBSIZE'], ['INFO', 'server']]);
  const told = Number(/^apex_feature_level:(\d+)/m.exec(textOf(info!) ?? '')?.[1] ?? 0);
  return told > 0 ? told : await levelByCommands(cluster);
}

/**
 * The releases up to level 5 tell their level only over HTTP, at a port that the user has not named.
 * And a user may lack the right to INFO. But level 4 brought databases, level 5 HTTL, and level 7 JSON.
 * Here 3 also stands for the lower levels, and 5 for 6.
 */
async function levelByCommands(cluster: Cluster): Promise<number> {
  const [selected, , expiry, json] = await cluster.send([
    ['SELECT', '1'],
    ['SELECT', `${cluster.database}`],
    ['HTTL', '', 'FIELDS', '1', ''],
    ['JSON.TYPE', ''],
  ]);
  if (selected!.kind === '-' && codeOf(selected!) !== 'FORBIDDEN') return SINCE.transactions;
  if (isUnknown(expiry!)) return SINCE.databases;
  return isUnknown(json!) ? SINCE.expiringFields : SINCE.json;
}

function isUnknown(reply: RespReply): boolean {
  const code = codeOf(reply);
  return code === 'UNKNOWN_COMMAND' || code === 'FEATURE_LEVEL_TOO_LOW';
}
