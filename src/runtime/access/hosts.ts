/** The host part of a client's address. */
import { isIPv4 } from 'node:net';

/** `address` ends with a port. An IPv6 host may have brackets. */
export const hostOf = (address: string): string =>
  address.replace(/\]?:\d+$/, '').replace(/^\[?(::ffff:)?/, '');

export const isLoopback = (host: string): boolean =>
  isIPv4(host) ? host.startsWith('127.') : host === '::1';
