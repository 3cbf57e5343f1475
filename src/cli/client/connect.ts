/** The JavaScript client as `kv client` sets it up. */
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { ANONYMOUS, clientOptionsOf } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';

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

/** `timeoutMs` bounds silence, not a call: a large value on a slow link may take any time. */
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
