/**
 * Gives the commands of a prompt, a console or an HTTP route their connections to the cluster, all as
 * one user. `kv client` connects over the network, and the HTTP API connects to its own node.
 */
import type { ApexClient } from '../../clients/js/apex_kv.mjs';
import type { Login } from './access.ts';
import type { RespConnection } from './resp-connection.ts';

export interface Connector {
  /** Read it for each command: a login replaces it. */
  readonly client: ApexClient;
  /** A further connection as the same user. Throws CommandError or ConnectionLost. */
  openResp(): Promise<RespConnection>;
  /** Throws ApexError, and then keeps the old user. Absent: the user cannot change. */
  logIn?(login: Login): Promise<void>;
}
