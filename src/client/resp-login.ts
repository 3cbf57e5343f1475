import { type RespReply, textOf } from '../core/protocol/resp/client.ts';
import { type Access, AccessError, passwordOf, tlsOptionsOf } from './access.ts';
import { type Address, addressText } from './address.ts';
import { codeOf, readRefusal } from './refusals.ts';
import { ConnectionLost, RespConnection } from './resp-connection.ts';

const DENIALS = [
  'AUTH_REQUIRED',
  'AUTH_FAILED',
  'FORBIDDEN',
  'PROTECTED_MODE',
  'TLS_REQUIRED',
  'TLS_FAILED',
] as const;

/** The node cannot check a login now, as just after its start. */
export class LoginDeferred extends ConnectionLost {}

export class HandshakeFailed extends AccessError {
  /** The detail without the node's address. */
  readonly reason: string;

  constructor(address: Address, reason: string) {
    super('TLS_FAILED', `${addressText(address)}: ${reason}`);
    this.reason = reason;
  }
}

/** Null: the reply is not a refusal for lack of TLS, a login or a right. */
export function accessErrorOf(reply: RespReply): AccessError | null {
  if (reply.kind !== '-') return null;
  const { code, detail } = readRefusal(textOf(reply)!);
  const denial = DENIALS.find((it) => it === code);
  return denial === undefined ? null : new AccessError(denial, detail);
}

/** Throws AccessError if the node refuses, and ConnectionLost if another attempt may succeed. */
export async function openResp(
  address: Address,
  { tls, login }: Access,
  timeoutMs: number,
): Promise<RespConnection> {
  // With sentinel-without-login, PING would not show that a login is needed.
  const first = login === null ? ['ECHO', ''] : ['AUTH', login.user, passwordOf(login)];
  const secure = tls === null ? null : tlsOptionsOf(tls, address);
  const connection = new RespConnection(address, { timeoutMs, tls: secure });
  try {
    const reply = await connection.call(...first.map((word) => Buffer.from(word)));
    const refusal = accessErrorOf(reply);
    if (refusal !== null && refusal.code !== 'FORBIDDEN') throw refusal;
    if (reply.kind !== '-' || login === null) return connection;
    if (codeOf(reply) === 'UNAVAILABLE') throw new LoginDeferred(textOf(reply)!, null);
    throw new ConnectionLost(textOf(reply)!, null);
  } catch (error) {
    const { tlsFailure } = connection;
    connection.close();
    if (tlsFailure === null) throw error;
    throw new HandshakeFailed(address, tlsFailure);
  }
}
