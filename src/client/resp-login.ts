/** Opens a connection to a node in Redis' protocol, with TLS and a login. */
import type { ErrorCode } from '../base/errors.ts';
import { type RespReply, textOf } from '../core/protocol/resp/client.ts';
import { type Access, AccessError, passwordOf, tlsOptionsOf } from './access.ts';
import { type Address, addressText } from './address.ts';
import { ConnectionLost, RespConnection } from './resp-connection.ts';

const CODE_OF_WORD: ReadonlyMap<string, ErrorCode> = new Map([
  ['NOAUTH', 'AUTH_REQUIRED'],
  ['WRONGPASS', 'AUTH_FAILED'],
  ['NOPERM', 'FORBIDDEN'],
]);

/** Null: the reply is not a refusal for lack of TLS, a login or a right. */
export function accessErrorOf(reply: RespReply): AccessError | null {
  if (reply.kind !== '-') return null;
  const [, word = '', detail = ''] = /^(?:ERR )?(\S+) ?(.*)$/s.exec(textOf(reply)!) ?? [];
  const code = word === 'TLS_REQUIRED' || word === 'TLS_FAILED' ? word : CODE_OF_WORD.get(word);
  return code === undefined ? null : new AccessError(code, detail);
}

/** Throws AccessError if the node refuses, and ConnectionLost if another attempt may succeed. */
export async function openResp(
  address: Address,
  { tls, login }: Access,
  timeoutMs: number,
): Promise<RespConnection> {
  const first = login === null ? ['PING'] : ['AUTH', login.user, passwordOf(login)];
  const secure = tls === null ? null : tlsOptionsOf(tls, address);
  const connection = new RespConnection(address, { timeoutMs, tls: secure });
  try {
    const reply = await connection.call(...first.map((word) => Buffer.from(word)));
    const refusal = accessErrorOf(reply);
    if (refusal !== null && refusal.code !== 'FORBIDDEN') throw refusal;
    if (reply.kind === '-' && login !== null) throw new ConnectionLost(textOf(reply)!, null);
    return connection;
  } catch (error) {
    const { tlsFailure } = connection;
    connection.close();
    if (tlsFailure === null) throw error;
    throw new AccessError('TLS_FAILED', `${addressText(address)}: ${tlsFailure}`);
  }
}
