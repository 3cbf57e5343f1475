/** What crosses the binding for TLS in the native helper (native/tls). */

import { X509Certificate } from 'node:crypto';
import { getU16BE, getU32BE } from '../../base/bytes.ts';
import { type Handshake, PEER_SERVER_NAME } from '../tls/node-tls.ts';
import { pemOf } from '../tls/pem.ts';
import { CIPHERS, type TlsSet } from '../tls/set.ts';

/** PEM texts and names; '' is none. native/tls/context.h describes them. */
export interface NativeTlsSettings {
  readonly cert: string;
  readonly key: string;
  readonly publicCert: string;
  readonly publicKey: string;
  readonly ca: string;
  readonly peerName: string;
  readonly ciphers: string;
}

export const nodeSettings = (set: TlsSet): NativeTlsSettings => ({
  cert: set.node.cert,
  key: set.node.key,
  publicCert: set.public?.cert ?? '',
  publicKey: set.public?.key ?? '',
  ca: set.ca,
  peerName: PEER_SERVER_NAME,
  ciphers: CIPHERS,
});

export const clientSettings = (ca: string, cert = '', key = ''): NativeTlsSettings => ({
  cert,
  key,
  publicCert: '',
  publicKey: '',
  ca,
  peerName: '',
  ciphers: CIPHERS,
});

/** OpenSSL's usual X509_V_ERR numbers, named as `node:tls` names them. */
const VERIFY_ERRORS: Readonly<Record<number, string>> = {
  2: 'UNABLE_TO_GET_ISSUER_CERT',
  7: 'CERT_SIGNATURE_FAILURE',
  9: 'CERT_NOT_YET_VALID',
  10: 'CERT_HAS_EXPIRED',
  18: 'DEPTH_ZERO_SELF_SIGNED_CERT',
  19: 'SELF_SIGNED_CERT_IN_CHAIN',
  20: 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  21: 'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  25: 'PATH_LENGTH_EXCEEDED',
  26: 'INVALID_PURPOSE',
  66: 'EE_KEY_TOO_SMALL',
  67: 'CA_KEY_TOO_SMALL',
  68: 'CA_MD_TOO_WEAK',
  79: 'INVALID_CA',
};

/** Reads a SECURED record: u16 verify error, then each certificate as u32 length and DER. */
export function handshakeOf(record: Uint8Array): Handshake {
  const chain: X509Certificate[] = [];
  for (let at = 2; at < record.length;) {
    const end = at + 4 + getU32BE(record, at);
    chain.push(certificateOf(record.subarray(at + 4, end)));
    at = end;
  }
  const error = getU16BE(record, 0);
  return { chain, error: error === 0 ? null : (VERIFY_ERRORS[error] ?? `X509 error ${error}`) };
}

/**
 * Node looks for PEM in its input first, and a certificate can carry another one as PEM in a field.
 * So it gets PEM that holds nothing else.
 */
function certificateOf(der: Uint8Array): X509Certificate {
  return new X509Certificate(pemOf({ label: 'CERTIFICATE', body: der.toBase64() }));
}
