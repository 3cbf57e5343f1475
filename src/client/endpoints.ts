/**
 * The places to try for a list of addresses.
 *
 * Node tries a name's IP addresses until one accepts the connection. But the node there may not
 * serve, or not lead, and a new connection would reach it again. So each IP address follows the name.
 */
import dns from 'node:dns';
import { domainToASCII } from 'node:url';
import { promisify } from 'node:util';
import type { Access } from './access.ts';
import { type Address, addressText } from './address.ts';

export interface Endpoint extends Address {
  /** HOST:PORT for HTTP's Host header: the name, and not its IP address. */
  readonly name: string;
}

export async function* endpointsOf(addresses: readonly Address[]): AsyncGenerator<Endpoint> {
  for (const { host, port } of addresses) {
    const name = addressText({ host: domainToASCII(host) || host, port });
    yield { host, port, name };
    // The connection to the name reports a failed lookup.
    const ips = await promisify(dns.lookup)(host, { all: true }).catch(() => []);
    if (ips.length > 1) for (const { address } of ips) yield { host: address, port, name };
  }
}

/**
 * What the JavaScript client needs. A lone name may stand for the cluster. In a list, a slow lookup
 * must not delay the first node.
 */
export async function routesOf(
  to: readonly Address[],
  { tls, login }: Access,
): Promise<{ addresses: readonly Address[]; access: Access }> {
  if (to.length > 1) return { addresses: to, access: { tls, login } };
  const named = tls && { ...tls, serverName: tls.serverName ?? to[0]!.host };
  return { addresses: await allEndpointsOf(to), access: { tls: named, login } };
}

/** Looks up every name before it returns. */
export const allEndpointsOf = (addresses: readonly Address[]): Promise<Endpoint[]> =>
  Array.fromAsync(endpointsOf(addresses));
