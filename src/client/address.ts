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
  const addresses: Address[] = [];
  for (const part of text.split(',').map((one) => one.trim())) {
    const address = parseAddress(part);
    if (address === null) return `"${part}" is not HOST:PORT`;
    if (!addresses.some((known) => isSame(known, address))) addresses.push(address);
  }
  return addresses;
}

function parseAddress(text: string): Address | null {
  const match = ADDRESS.exec(text);
  if (match === null) return null;
  const port = Number(match[3]);
  return port >= 1 && port <= PORT_MAX ? { host: match[1] ?? match[2]!, port } : null;
}

function isSame(left: Address, right: Address): boolean {
  return left.host === right.host && left.port === right.port;
}

export function addressText({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

export const isLoopback = (host: string): boolean =>
  isIP(host) === 4 ? host.startsWith('127.') : host === '::1' || host === 'localhost';
