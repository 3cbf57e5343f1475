/**
 * Who may use which route. There are no users and passwords, so the request's origin decides.
 *
 * 1. Keys, the console and logs are private: the connection must come from loopback, and not from a
 *    proxy that names itself. The Host must be a loopback name or a name of the cluster, which
 *    prevents DNS rebinding.
 * 2. A private route refuses pages of other origins. A change also needs our own header, which a
 *    form cannot send.
 * 3. The dashboard of another node of this cluster may read the shared routes. So a page keeps
 *    working when the node that served it is down. It can change nothing here.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { isIPv4 } from 'node:net';
import { CONFIG_HEADER } from '../http/config-endpoint.ts';
import type { NodeAddress } from './types.ts';

const PROXY_HEADER = /^(forwarded|via|x-real-ip|x-forwarded-.*)$/;

export interface Caller {
  readonly address: string;
  readonly headers: IncomingHttpHeaders;
  readonly isReading: boolean;
}

/** Why the caller may not use a private route, or null. */
export function whyForbidden(
  { address, headers, isReading }: Caller,
  members: readonly NodeAddress[],
  isShared: boolean,
): string | null {
  if (!isLoopback(address)) {
    return "keys, the console and logs answer only on the node's loopback address";
  }
  const mark = Object.keys(headers).find((name) => PROXY_HEADER.test(name));
  if (mark !== undefined) {
    return `keys, the console and logs do not answer through a proxy, and this request has the header ${mark}`;
  }
  const host = URL.parse(`http://${headers.host}`)?.hostname ?? '';
  if (!isLoopback(host) && !members.some(({ url }) => URL.parse(url)?.hostname === host)) {
    return 'the Host is neither a loopback name nor a name of this cluster';
  }
  if (isOtherOrigin(headers) && !(isShared && isMemberOrigin(headers.origin, members))) {
    return 'this request comes from a page of another origin';
  }
  if (!isReading && headers[CONFIG_HEADER] === undefined) {
    return `a change needs the header ${CONFIG_HEADER}`;
  }
  return null;
}

/** Browsers send no Origin when they load an image or a frame, but they do send Sec-Fetch-Site. */
function isOtherOrigin({ origin, host, 'sec-fetch-site': site }: IncomingHttpHeaders): boolean {
  if (origin === undefined) return site === 'cross-site' || site === 'same-site';
  return origin !== `http://${host}` && !(site === 'same-origin' && resistsRebinding(origin));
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
  if (page?.protocol !== 'http:') return false;
  return members.some(({ url }) => {
    const member = URL.parse(url);
    if (member?.port !== page.port) return false;
    return member.hostname === page.hostname || [member.hostname, page.hostname].every(isLoopback);
  });
}

/** `name` is a socket's address or a URL's host name. */
function isLoopback(name: string): boolean {
  const plain = name.replace(/^::ffff:/, '');
  if (isIPv4(plain)) return plain.startsWith('127.');
  return ['localhost', '::1', '[::1]'].includes(plain);
}
