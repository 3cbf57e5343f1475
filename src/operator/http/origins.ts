/**
 * From where keys, the console and logs may be used.
 *
 * 1. A caller without a login must come from loopback, and not from a proxy. Most proxies name
 *    themselves in a header. nginx does not, but by default speaks HTTP/1.0, which no browser does. The
 *    Host must be a loopback name or a name of the cluster, which prevents DNS rebinding.
 * 2. Pages of other origins are refused even with a login, since a browser adds a certificate or a
 *    proxy's password by itself. A change also needs our own header, which a form cannot send.
 * 3. The dashboard of another node of this cluster may read the shared routes. So a page keeps
 *    working when the node that served it is down. It can change nothing here.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { isIPv4 } from 'node:net';
import type { NodeAddress } from '../status/types.ts';

const PROXY_HEADER = /^(forwarded|via|x-real-ip|x-forwarded-.*)$/;

/** From where a caller without a login may come. Docker's published ports are not loopback. */
export const ANONYMOUS_FROM = ['loopback', 'anywhere'] as const;
export type AnonymousFrom = (typeof ANONYMOUS_FROM)[number];

export interface Source {
  /** Null: any address is allowed. */
  readonly address: string | null;
  readonly headers: IncomingHttpHeaders;
  readonly isEncrypted: boolean;
  readonly httpVersion?: string;
}

/** Why a caller needs a login, or null. */
export function whyNotLocal(
  { address, headers, httpVersion }: Source,
  members: readonly NodeAddress[],
  routes = 'keys, the console and logs',
): string | null {
  const subject = `without a login, ${routes}`;
  if (address !== null && !isLoopback(address)) {
    return `${subject} answer only on the node's loopback address`;
  }
  const mark = Object.keys(headers).find((name) => PROXY_HEADER.test(name));
  if (mark !== undefined) {
    return `${subject} do not answer through a proxy, and this request has the header ${mark}`;
  }
  if (address !== null && httpVersion === '1.0') {
    return `${subject} do not answer through a proxy, and this request uses HTTP/1.0, as nginx does. Once the proxy asks for a password, let it use HTTP/1.1`;
  }
  const host = hostNameOf(`http://${headers.host}`);
  const names = members.flatMap((member) =>
    [member.url, `http://${member.address}`].map(hostNameOf),
  );
  if (isLoopback(host) || (host !== '' && names.includes(host))) return null;
  return 'the Host is neither a loopback name nor a name of this cluster';
}

const hostNameOf = (url: string): string => URL.parse(url)?.hostname ?? '';

/** Browsers send no Origin when they load an image or a frame, but they do send Sec-Fetch-Site. */
export function isOtherOrigin({ headers, isEncrypted }: Source): boolean {
  const { origin, host, 'sec-fetch-site': site } = headers;
  if (origin === undefined) return site === 'cross-site' || site === 'same-site';
  if (origin === `${isEncrypted ? 'https' : 'http'}://${host}`) return false;
  return !(site === 'same-origin' && resistsRebinding(origin));
}

/**
 * A proxy changes the scheme and often the Host, so only the browser knows that the page is ours.
 * No page can set Sec-Fetch-Site. But a page whose name was rebound to the proxy is same-origin
 * too, unless the name needs a certificate or is loopback.
 */
function resistsRebinding(origin: string): boolean {
  const page = URL.parse(origin);
  return page !== null && (page.protocol === 'https:' || isLoopback(page.hostname));
}

export function isMemberOrigin(
  origin: string | undefined,
  members: readonly NodeAddress[],
): origin is string {
  const page = URL.parse(origin ?? '');
  if (page === null) return false;
  return members.some(({ url }) => {
    const member = URL.parse(url);
    if (member?.protocol !== page.protocol || member.port !== page.port) return false;
    return member.hostname === page.hostname || [member.hostname, page.hostname].every(isLoopback);
  });
}

/** `name` is a socket's address or a URL's host name. */
function isLoopback(name: string): boolean {
  const plain = name.replace(/^::ffff:/, '');
  if (isIPv4(plain)) return plain.startsWith('127.');
  return ['localhost', '::1', '[::1]'].includes(plain);
}
