/**
 * How tools and nodes check a server that they dial with `node:tls` or `node:https`. The rules are
 * those of the libraries:
 *
 * 1. No variable turns the check off, not even NODE_TLS_REJECT_UNAUTHORIZED.
 * 2. Every given authority is trusted, also one that is no root.
 * 3. A host counts only among the alternative names, and a wildcard only as a whole label.
 *
 * A link between peers reports its verdict after the handshake (runtime/tls/sockets.ts).
 */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { ConnectionOptions } from 'node:tls';

/** The options that keep the check on (rules 1 and 2). A caller's own secure context needs them too. */
export const STRICT_TLS = {
  minVersion: 'TLSv1.2',
  rejectUnauthorized: true,
  allowPartialTrustChain: true,
} as const satisfies ConnectionOptions;

/** `faultOf` gets a trusted certificate, and says why it is not that of the wanted server. */
export function expecting(
  servername: string,
  faultOf: (certificate: X509Certificate) => Error | null,
): ConnectionOptions {
  return {
    ...STRICT_TLS,
    servername,
    checkServerIdentity: (_, { raw }) => faultOf(new X509Certificate(raw)) ?? undefined,
  };
}

/** Whether the certificate is valid for this host name or IP address (rule 3). */
export function namesHost(certificate: X509Certificate, host: string): boolean {
  const match =
    isIP(host) > 0
      ? certificate.checkIP(host.replace(/%.*/, ''))
      : certificate.checkHost(host.replace(/\.$/, ''), {
          subject: 'never',
          partialWildcards: false,
        });
  return match !== undefined;
}

export function expectingHost(host: string): ConnectionOptions {
  // The handshake cannot name an IP address, but a certificate can.
  return expecting(isIP(host) > 0 ? '' : host, (certificate) => {
    if (namesHost(certificate, host)) return null;
    const message = `its certificate is for other names (${certificate.subjectAltName ?? 'none'})`;
    return Object.assign(new Error(message), { code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
  });
}
