/** Visits a live source as a client without a login, to learn whether its copy must ask for one. */
import type { ConnectionOptions } from 'node:tls';
import { EXIT } from '../../base/exit.ts';
import { addressText } from '../../client/address.ts';
import { ConnectionLost, RespConnection } from '../../client/resp-connection.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { type EtcdAccess, EtcdClient } from '../etcd/client.ts';
import { TransferFailure, unlessPassing } from '../failure.ts';
import { lossOf } from '../redis/advice.ts';
import type { RedisOrigin } from '../redis/origin.ts';
import { closedIn, OPEN } from './exposure.ts';
import type { CopyGuard, Guarded } from './open-copy.ts';

/** No rule for a prefix is likely to match this name, so only a right to all keys reads it. */
const SOME_KEY = '\x01apex-kv';

/** The tool's own options of TLS, and the same without its certificate, if it has one. */
export interface Handshakes {
  readonly tls: ConnectionOptions | null;
  readonly withoutCertificate: ConnectionOptions | null;
}

/** Returns whether all keys can be read over these options of TLS. It throws if the source does not answer. */
type Visit = (tls: ConnectionOptions | null) => Promise<boolean>;

async function judge(
  source: Pick<Guarded, 'name' | 'exposure'>,
  { tls, withoutCertificate }: Handshakes,
  visit: Visit,
): Promise<Guarded> {
  if (!(await visit(tls))) return source;
  const open = { name: source.name, exposure: OPEN };
  if (withoutCertificate === null) return open;
  const isOpen = await visit(withoutCertificate).catch(unlessPassing);
  // A refused handshake looks like an outage, unless the source answers the certificate again.
  if (isOpen === null) await visit(tls);
  return isOpen === false ? source : { ...open, needsCertificate: isOpen === null };
}

export async function visitRedis(origin: RedisOrigin, handshakes: Handshakes): Promise<Guarded> {
  const [{ name }, { timeoutMs }, address] = [origin, origin.access, await origin.entry()];
  return await judge({ name, exposure: closedIn('redis') }, handshakes, async (tls) => {
    const connection = new RespConnection(address, { timeoutMs, tls });
    try {
      // Redis checks rights first, so any other error, such as MOVED, means that the read is allowed.
      const reply = await connection.call('GET', SOME_KEY);
      return !(reply.kind === '-' && /^(NOAUTH|NOPERM|DENIED)/.test(textOf(reply)!));
    } catch (error) {
      if (!(error instanceof ConnectionLost)) throw error;
      const facts = { usesTls: tls !== null, hasAnswered: false };
      const { message } = lossOf(`Redis at ${addressText(address)}`, error, facts);
      throw new TransferFailure(EXIT.UNAVAILABLE, message);
    } finally {
      connection.close();
    }
  });
}

export function visitEtcd(name: string, etcd: EtcdAccess, handshakes: Handshakes) {
  return judge({ name, exposure: closedIn('etcd') }, handshakes, async (tls) => {
    const client = new EtcdClient({ ...etcd, user: '', password: '', tls });
    try {
      await client.call('Range', { key: Buffer.from(SOME_KEY), countOnly: true });
      return true;
    } catch (error) {
      if (error instanceof TransferFailure && error.exit === EXIT.NOT_AUTHORISED) return false;
      throw error;
    } finally {
      client.close();
    }
  });
}

/** What a step of a move asks about its source's logins. */
export interface SourceWatch {
  /** Returns why `admit` would refuse, or null. It changes nothing. */
  obstacle(): Promise<string | null>;
  /** Call it once the source has admitted the tool, and before the first key. It throws to refuse. */
  admit(): Promise<void>;
  /**
   * Protects a copy whose source was secured after its start. `hasBegun` says that this command has
   * written the copy. An outage of either side is no failure.
   */
  review(hasBegun: boolean): Promise<void>;
}

export function watchOf(guard: CopyGuard, visit: () => Promise<Guarded>): SourceWatch {
  return {
    obstacle: async () => (guard.isSettled ? null : await guard.obstacleTo(await visit())),
    async admit() {
      if (!guard.isSettled) await guard.admit(await visit());
    },
    async review(hasBegun) {
      if (guard.isSettled) return;
      await visit()
        .then((source) => guard.protectCopy(source, hasBegun))
        .catch(unlessPassing);
    },
  };
}
