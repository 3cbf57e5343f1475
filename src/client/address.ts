/** Where nodes listen for clients: `HOST:PORT`, several with commas, IPv6 in brackets. */
import { isIP } from 'node:net';

export interface Address {
  readonly host: string;
  readonly port: number;
}

const ADDRESS = /^(?:\[([0-9a-fA-F:.%]+)\]|([^\s:,/[\]]+)):(\d{1,5})$/;
const PORT_MAX = 65_535;

/** Returns the addresses in order, without duplicates, or an error message. */
export function parseAddresses(text: string): readonly Address[] | string {
  const addresses = new Map<string, Address>();
  for (const part of text.split(',').map((one) => one.trim())) {
    const address = parseAddress(part);
    if (address === null) return `"${part}" is not HOST:PORT`;
    addresses.set(addressText(address), address);
  }
  return [...addresses.values()];
}

function parseAddress(text: string): Address | null {
  const match = ADDRESS.exec(text);
  if (match === null) return null;
  const port = Number(match[3]);
  return port >= 1 && port <= PORT_MAX ? { host: match[1] ?? match[2]!, port } : null;
}

export function addressText({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

export const isLoopback = (host: string): boolean =>
  isIP(host) === 4 ? host.startsWith('127.') : host === '::1' || host === 'localhost';

/** Whether a server that listens there is reached at all addresses of its machine. */
export const isWildcard = (host: string): boolean => host === '0.0.0.0' || host === '::';
