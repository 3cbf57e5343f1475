/**
 * An *outsider* is a client at a public address that has shown no certificate. In protected mode it
 * cannot act as a user without a password. So a cluster that nobody has secured yet is closed to the
 * internet, and a secured one notices nothing. Peers and health probes act as no user.
 */

/** Loopback, RFC 1918, the shared addresses of RFC 6598, and link-local. */
const PRIVATE_V4 =
  /^(::ffff:)?(127|10|192\.168|172\.(1[6-9]|2\d|3[01])|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7])|169\.254)\./;
/** Loopback, unique local (fc00::/7) and link-local (fe80::/10). */
const PRIVATE_V6 = /^(::1$|f[cd][0-9a-f]{2}:|fe[89ab][0-9a-f]:)/;
/** A socket that was reset before the node asked has the host `?`, but may still deliver a request. */
const OF_SOCKET = /^[\d.?]+$|:/;

/**
 * `address` is `HOST:PORT` as a net reports it, where an IPv6 host has no brackets. A connection from
 * inside the process has a name as its host, and is not public.
 */
export function isPublicAddress(address: string): boolean {
  const host = address.slice(0, Math.max(0, address.lastIndexOf(':')));
  return OF_SOCKET.test(host) && !PRIVATE_V4.test(host) && !PRIVATE_V6.test(host);
}
