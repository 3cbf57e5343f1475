/** The host part of a client's address. */
import { isIPv4 } from 'node:net';
import { networkInterfaces } from 'node:os';

/** `address` ends with a port. An IPv6 host may have brackets. */
export const hostOf = (address: string): string =>
  address.replace(/\]?:\d+$/, '').replace(/^\[?(::ffff:)?/, '');

/** A node that does not listen on loopback is reached from its machine by another address. */
export function isThisMachine(host: string): boolean {
  if (isIPv4(host) ? host.startsWith('127.') : host === '::1') return true;
  return Object.values(networkInterfaces()).some((own) => own!.some((it) => it.address === host));
}
