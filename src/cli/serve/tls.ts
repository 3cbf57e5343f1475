/** The TLS flags of `kv serve`. */
import { resolve } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { Failure } from '../../base/errors.ts';
import { EXIT } from '../../base/exit.ts';
import type { DaemonLog } from '../../runtime/log/log.ts';
import { NodeTls, TLS_MODES, type TlsMode } from '../../runtime/tls/node-tls.ts';
import type { TlsFiles } from '../../runtime/tls/set.ts';
import type { ServeFlags } from './flags.ts';

export interface ServeTls {
  readonly mode: TlsMode;
  readonly files: TlsFiles;
  readonly trustsCommonNames: boolean;
  readonly requiresClientCertificates: boolean;
}

interface Given {
  readonly tls?: TlsMode | 'off';
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsCa?: string;
  readonly tlsPublicCert?: string;
  readonly tlsPublicKey?: string;
  readonly tlsUsers?: 'uri' | 'common-name';
  readonly tlsClientAuth?: 'optional' | 'require';
}

const CHOICES = ['off', ...TLS_MODES];
const FILES = ['tlsCert', 'tlsKey', 'tlsCa', 'tlsPublicCert', 'tlsPublicKey'] as const;

export function serveTlsOptions(): Option[] {
  return [
    new Option(
      '--tls <mode>',
      'allow accepts TLS beside plain connections, require-peers refuses plain peers, and require refuses all plain connections',
    )
      .choices(CHOICES)
      .argParser(mode),
    new Option('--tls-cert <file>', "this node's certificate, with its intermediates"),
    new Option(
      '--tls-key <file>',
      "the private key of this node's certificate (default: in the --tls-cert file)",
    ),
    new Option(
      '--tls-ca <file>',
      "the CA certificates that peers' and clients' certificates are checked against",
    ),
    new Option(
      '--tls-public-cert <file>',
      'a certificate to present to clients instead of --tls-cert',
    ),
    new Option(
      '--tls-public-key <file>',
      'the private key of the public certificate (default: in the --tls-public-cert file)',
    ),
    new Option(
      '--tls-users <name>',
      "the field of a client's certificate that names its user (default: uri)",
    ).choices(['uri', 'common-name']),
    new Option(
      '--tls-client-auth <mode>',
      'whether clients must show a certificate (default: optional)',
    ).choices(['optional', 'require']),
  ];
}

/** Null: TLS is off. An empty variable counts as not set. */
export function readServeTls(command: Command, hasPeers: boolean): ServeTls | null {
  const given = command.opts<Given>();
  const { tls, tlsCert, tlsKey, tlsCa, tlsPublicCert, tlsPublicKey } = given;
  const usage = (message: string): never =>
    command.error(`error: ${message}`, { exitCode: EXIT.USAGE });
  const requiresClientCertificates = given.tlsClientAuth === 'require';
  if (requiresClientCertificates && (tls !== 'require' || !tlsCa)) {
    return usage('--tls-client-auth require needs --tls require and --tls-ca');
  }
  if (tls === 'off') return null;
  if (tls === undefined) {
    // A shell may have the variables for the clients' sake. A flag or a key is the node's.
    const isOwn = (name: string) =>
      ['cli', 'config'].includes(command.getOptionValueSource(name) ?? '');
    const isStray = FILES.some(isOwn);
    if (isOwn('tlsUsers')) usage('--tls-users needs --tls');
    return isStray ? usage(`the TLS files need --tls ${TLS_MODES.join(', ')} or off`) : null;
  }
  if (!tlsCert) return usage('--tls needs --tls-cert; `kv tls init` makes certificates');
  if (hasPeers && !tlsCa) return usage("--tls needs --tls-ca, to check the peers' certificates");
  if (tlsPublicKey && !tlsPublicCert) return usage('--tls-public-key needs --tls-public-cert');
  const trustsCommonNames = given.tlsUsers === 'common-name';
  if (trustsCommonNames && !tlsCa) return usage('--tls-users common-name needs --tls-ca');
  const pair = (cert: string, key?: string) => ({ cert: resolve(cert), key: resolve(key || cert) });
  const files = {
    node: pair(tlsCert, tlsKey),
    public: tlsPublicCert ? pair(tlsPublicCert, tlsPublicKey) : null,
    ca: tlsCa ? resolve(tlsCa) : null,
  };
  return { mode: tls, files, trustsCommonNames, requiresClientCertificates };
}

export async function openTls(
  flags: ServeFlags,
  log: DaemonLog,
): Promise<NodeTls | Failure | null> {
  const { id, peers, advertise, tls } = flags;
  if (tls === null) return null;
  const holder = {
    node: id,
    hasPeers: peers.some((peer) => peer.id !== id) || flags.join.length > 0,
    advertised: advertise,
    trustsCommonNames: tls.trustsCommonNames,
  };
  const { files, requiresClientCertificates } = tls;
  return await NodeTls.open(tls.mode, { files, holder, log, requiresClientCertificates });
}

/** The clients read APEX_TLS too, and take the same words for off. */
function mode(text: string): string {
  if (['', '0', 'false'].includes(text)) return 'off';
  if (CHOICES.includes(text)) return text;
  throw new InvalidArgumentError(`Allowed choices are ${CHOICES.join(', ')}.`);
}
