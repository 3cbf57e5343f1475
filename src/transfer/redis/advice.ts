/** Turns Redis' refusals and failed connections into a message with a remedy. */
import { EXIT } from '../../base/exit.ts';
import type { ConnectionLost } from '../../client/resp-connection.ts';
import { TransferFailure } from '../failure.ts';

const LOG_IN = 'Put PASSWORD@ or USER:PASSWORD@ in the URL, or the password in REDISCLI_AUTH.';
const CLIENT_CERTIFICATE = 'Give a client certificate that Redis trusts, with --cert and --key.';

/** `server` names Redis, and `text` is its error. */
export function refusalOf(server: string, command: string, text: string): TransferFailure {
  const message = `${server} refused ${command}: ${text.replace(/\.$/, '')}.`;
  const denied = (remedy: string) =>
    new TransferFailure(EXIT.NOT_AUTHORISED, `${message} ${remedy}`);
  if (text.startsWith('NOAUTH')) return denied(LOG_IN);
  if (text.startsWith('WRONGPASS')) return denied('Check the user and the password.');
  if (/^NOPERM .*\bto run\b/.test(text)) {
    const own = `+${/'(\w+\|[\w-]+)'/.exec(text)?.[1] ?? command.toLowerCase()}`;
    // DBSIZE is the first of many commands that read the keys.
    const right = command === 'DBSIZE' ? '~* +@read +select' : own;
    return denied(`The user needs the right ${right}: ACL SETUSER name ${right}`);
  }
  if (text.startsWith('NOPERM')) {
    return denied('The user needs the right ~* for all keys, or --match must fit its own keys.');
  }
  const remedy = /^(MOVED|ASK) /.test(text)
    ? ' Import from the masters of a Redis Cluster, while no slots move.'
    : '';
  return new TransferFailure(EXIT.ERROR, `${message}${remedy}`);
}

export interface ConnectionFacts {
  readonly usesTls: boolean;
  readonly hasAnswered: boolean;
}

export function lossOf(
  server: string,
  error: ConnectionLost,
  connection: ConnectionFacts,
): TransferFailure {
  const message = `cannot read from ${server}: ${error.message.trimEnd()}.`;
  if (/_ALERT_.*(CERTIFICATE|UNKNOWN_CA|HANDSHAKE_FAILURE|DECRYPT_ERROR)/.test(error.code ?? '')) {
    return new TransferFailure(EXIT.NOT_AUTHORISED, `${message} ${CLIENT_CERTIFICATE}`);
  }
  const remedy = connection.hasAnswered ? '' : remedyOf(error.code, connection.usesTls);
  return new TransferFailure(EXIT.UNAVAILABLE, `${message} ${remedy}`.trimEnd());
}

function remedyOf(code: string | null, usesTls: boolean): string {
  if (code === null || /^(ECONNRESET|EPIPE|ERR_SSL_.*)$/.test(code)) {
    if (!usesTls) return 'If this port uses TLS, begin the URL with rediss://.';
    return 'Check that this port uses TLS, and whether Redis wants --cert and --key.';
  }
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return "Give the certificate's name with --sni.";
  if (/SELF_SIGNED|UNABLE_TO_/.test(code)) return "Give the certificate's CA with --cacert.";
  if (code.startsWith('CERT_')) return 'Renew the certificate, or skip its check with --insecure.';
  return 'Check the host and the port.';
}
