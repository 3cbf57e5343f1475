/** The JavaScript client as `kv client` sets it up. */
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { type Access, ANONYMOUS, clientOptionsOf, type Login } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import type { Connector } from '../../client/connector.ts';
import { RespCaller } from '../../client/resp-caller.ts';
import type { RespConnection } from '../../client/resp-connection.ts';

export type {
  ApexClient as Client,
  Command as Step,
  CommandResult as Row,
  Condition,
  KeyCondition,
  PutExpiry,
  RawReply,
  SingleRequest,
  Word,
} from '../../../clients/js/apex_kv.mjs';

/** `timeoutMs` bounds silence, not a call: a large value on a slow network may take any time. */
const NO_DEADLINE_MS = 2 ** 31 - 1;

/**
 * A person or a script waits, so a command tries each address once and then reports. It stays at the
 * chosen node, which METRICS and STALE are about. Without a session, one command is one log entry.
 */
export function openClient(
  addresses: readonly Address[],
  timeoutMs: number,
  access = ANONYMOUS,
): ApexClient {
  return new ApexClient(addresses, {
    ...clientOptionsOf(access),
    timeoutMs: NO_DEADLINE_MS,
    connectTimeoutMs: timeoutMs,
    stallTimeoutMs: timeoutMs,
    attempts: addresses.length,
    backoffMaxMs: 10,
    sessions: false,
    redirects: false,
    ordered: true,
  });
}

export class ClusterConnector implements Connector {
  client: ApexClient;
  readonly #addresses: readonly Address[];
  readonly #timeoutMs: number;
  #access: Access;

  constructor(addresses: readonly Address[], timeoutMs: number, access = ANONYMOUS) {
    this.#addresses = addresses;
    this.#timeoutMs = timeoutMs;
    this.#access = access;
    this.client = openClient(addresses, timeoutMs, access);
  }

  async logIn(login: Login): Promise<void> {
    const access = { ...this.#access, login };
    let other = openClient(this.#addresses, this.#timeoutMs, access);
    try {
      // A client logs in before its first request.
      await other.ping();
      [this.client, other] = [other, this.client];
      this.#access = access;
    } finally {
      await other.close();
    }
  }

  /** At the first address that accepts. */
  openResp(): Promise<RespConnection> {
    const caller = new RespCaller(this.#addresses, this.#access, this.#timeoutMs);
    return caller.withConnection({ isRepeatable: true }, async (connection) => connection);
  }
}
