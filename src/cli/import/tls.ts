/** redis-cli's flags for TLS, three of which etcdctl has too. Unlike redis-cli, the import also checks the server's name. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type ConnectionOptions, createSecureContext } from 'node:tls';
import type { Command } from 'commander';
import { type SavedText, savedTextOf } from '../../client/saved-text.ts';
import { reasonOf } from '../../client/socket-error.ts';
import { STRICT_TLS } from '../../client/trust.ts';
import { usage } from '../../transfer/failure.ts';
import type { Handshakes } from '../../transfer/safety/secured-sources.ts';

export interface TlsFlags {
  readonly tls?: true;
  readonly cacert?: string;
  readonly cacertdir?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly sni?: string;
  readonly insecure?: true;
}

export const NEED_TLS = ['cacert', 'cacertdir', 'cert', 'key', 'sni', 'insecure'] as const;

export function addTlsFlags(command: Command): Command {
  return command
    .option('--tls', 'connect to the source with TLS, as rediss:// and etcds:// do')
    .option(
      '--cacert <file>',
      "the CA certificate that the source's certificate is checked against",
    )
    .option(
      '--cacertdir <dir>',
      "a directory of CA certificates that the source's certificate is checked against",
    )
    .option('--cert <file>', 'the client certificate to present to the source')
    .option('--key <file>', "the client certificate's private key (default: in the --cert file)")
    .option('--sni <host>', "the server name to send, and to expect in the source's certificate")
    .option('--insecure', "do not check the source's certificate");
}

/** Null: no TLS. Throws TransferFailure. */
export function tlsOptionsOf(
  flags: TlsFlags,
  urlUsesTls: boolean,
  scheme = 'rediss',
): ConnectionOptions | null {
  if (!urlUsesTls && flags.tls === undefined) {
    const stray = NEED_TLS.find((name) => flags[name] !== undefined);
    if (stray === undefined) return null;
    throw usage(`--${stray} needs TLS. Begin the URL with ${scheme}://, or add --tls.`);
  }
  // Node's own check of the name stays: a Redis server's certificate often has only a common name.
  return {
    ...STRICT_TLS,
    secureContext: contextOf(flags),
    ...(flags.sni === undefined ? {} : { servername: flags.sni }),
    ...(flags.insecure ? { rejectUnauthorized: false } : {}),
  };
}

/** The options with which a source is visited without a login. */
export function handshakesOf(flags: TlsFlags, tls: ConnectionOptions | null): Handshakes {
  if (tls === null || flags.cert === undefined) return { tls, withoutCertificate: null };
  const { cert: _cert, key: _key, ...others } = flags;
  return { tls, withoutCertificate: { ...tls, secureContext: contextOf(others) } };
}

function contextOf(flags: TlsFlags) {
  if (flags.cert === undefined && flags.key !== undefined) throw usage('--key needs --cert.');
  const ca = [...read(flags, 'cacert'), ...read(flags, 'cacertdir')];
  const [cert] = read(flags, 'cert');
  const [key = cert] = read(flags, 'key');
  try {
    return createSecureContext({ ...STRICT_TLS, ca: ca.length > 0 ? ca : undefined, cert, key });
  } catch (error) {
    const remedy = 'They must name a certificate and its private key, without a passphrase.';
    throw usage(`cannot use --cert and --key (${reasonOf(error as Error)}). ${remedy}`);
  }
}

/** The PEM files that a flag names. OpenSSL would skip a CA file in another format in silence. */
function read(flags: TlsFlags, name: 'cacert' | 'cacertdir' | 'cert' | 'key'): string[] {
  const path = flags[name];
  if (path === undefined) return [];
  let files: SavedText[];
  try {
    files = (name === 'cacertdir' ? filesIn(path) : [path]).map((file) =>
      savedTextOf(readFileSync(file)),
    );
  } catch (error) {
    throw usage(`cannot read --${name}: ${(error as Error).message}.`);
  }
  const label = name === 'key' ? 'PRIVATE KEY' : 'CERTIFICATE';
  const found = files.filter(({ text }) => text.includes(`${label}-----`));
  if (found.length > 0) return found.map(({ text }) => text);
  if (files[0]?.fault) throw usage(`cannot decode --${name} ${path}: ${files[0].fault}.`);
  throw usage(`--${name} ${path} has no ${label.toLowerCase()} in PEM format.`);
}

function filesIn(folder: string): string[] {
  const paths = readdirSync(folder).map((name) => join(folder, name));
  return paths.filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile());
}
