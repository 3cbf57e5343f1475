/** Redis' URL, read as redis-cli reads it. */
import type { Address } from '../../client/address.ts';

export const URL_FORM =
  'redis://[[USER:]PASSWORD@]HOST[:PORT][/DATABASE][#MASTER], or rediss:// for TLS';

export interface RedisUrl {
  readonly address: Address;
  readonly usesTls: boolean;
  /**
   * The user, or null if there is no colon before the `@`. User and password have one character for
   * each byte.
   */
  readonly user: string | null;
  readonly password: string;
  /** The database, or null if the URL names none. */
  readonly database: number | null;
  /** The name under which a Sentinel watches the master, or null if the URL names none. */
  readonly masterName: string | null;
}

/** Returns null if the text does not have the form `URL_FORM`. */
export function parseRedisUrl(text: string): RedisUrl | null {
  const url = URL.parse(text);
  if (url === null || !['redis:', 'rediss:'].includes(url.protocol)) return null;
  if (url.hostname === '' || url.search !== '' || !/^(\/\d*)?$/.test(url.pathname)) return null;
  // The parser drops a colon that no password follows.
  const hasUser = /\/\/[^/]*:[^/]*@/.test(text);
  return {
    address: { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port || 6379) },
    usesTls: url.protocol === 'rediss:',
    user: hasUser ? unescaped(url.username) : null,
    password: unescaped(hasUser ? url.password : url.username),
    database: url.pathname.length > 1 ? Number(url.pathname.slice(1)) : null,
    masterName: unescaped(url.hash.slice(1)) || null,
  };
}

const unescaped = (part: string): string =>
  part.replace(/%([0-9a-f]{2})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
