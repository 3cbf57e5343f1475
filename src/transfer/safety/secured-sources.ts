/** Visits a live source as a client without a login, to learn whether its copy must ask for one. */
import type { ConnectionOptions } from 'node:tls';
import { EXIT } from '../../base/exit.ts';
import type { Access } from '../../client/access.ts';
import { addressText } from '../../client/address.ts';
import { ConnectionLost, RespConnection } from '../../client/resp-connection.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { type EtcdAccess, EtcdClient } from '../etcd/client.ts';
import { TransferFailure, unlessPassing } from '../failure.ts';
import { lossOf } from '../redis/advice.ts';
import type { RedisOrigin } from '../redis/origin.ts';
import { CLOSED, closedIn, type Exposure, exposureOf, OPEN } from './exposure.ts';
import type { CopyGuard, Guarded } from './open-copy.ts';

/** No rule for a prefix is likely to match this name, so only a right to all keys reads it. */
const SOME_KEY = '\x01apex-kv';

/** The tool's own options of TLS, and the same without its certificate, if it has one. */
export interface Handshakes {
  readonly tls: ConnectionOptions | null;
  readonly withoutCertificate: ConnectionOptions | null;
}

/** A live source, as a client without a login reaches it. */
export interface Door extends Pick<Guarded, 'name' | 'users'> {
  /** Without a certificate, the tool cannot have reached a source that demands one. */
  readonly hasCertificate: boolean;
  /** Returns what that client may do, or null if the source ends the handshake. It throws if the source does not answer. */
  visit(showsCertificate: boolean): Promise<Exposure | null>;
}

/** Describes how a live source is secured. Every step of every tool asks here. */
export async function securityOf(door: Door): Promise<Guarded> {
  const { visit, hasCertificate, ...source } = door;
  const exposure = (await visit(true)) ?? CLOSED;
  const ofStranger = hasCertificate ? await visit(false) : exposure;
  return { ...source, exposure: ofStranger ?? exposure, needsCertificate: ofStranger === null };
}

/** `readsAll` tells whether all keys can be read over these options of TLS. It throws if the source does not answer. */
function doorOf(
  name: string,
  api: 'redis' | 'etcd',
  { tls, withoutCertificate }: Handshakes,
  readsAll: (tls: ConnectionOptions | null) => Promise<boolean>,
): Door {
  let isOpen: boolean | null = null;
  async function visit(showsCertificate: boolean): Promise<Exposure | null> {
    if (showsCertificate) isOpen = await readsAll(tls);
    else if (isOpen) isOpen = await readsAll(withoutCertificate).catch(unlessPassing);
    // A refused handshake looks like an outage, unless the source answers the certificate again.
    if (isOpen === null) return await readsAll(tls).then(() => null);
    return isOpen ? OPEN : closedIn(api);
  }
  return { name, hasCertificate: withoutCertificate !== null, visit };
}

/** `users` are the lines of the cluster's record. `refusesStrangers` tries a handshake without a certificate. */
export const clusterDoor = (
  { name, access }: { readonly name: string; readonly access: Access },
  users: readonly string[],
  refusesStrangers: () => Promise<boolean>,
): Door => ({
  name,
  users,
  hasCertificate: (access.tls?.certFile ?? null) !== null,
  visit: async (showsCertificate) =>
    !showsCertificate && (await refusesStrangers()) ? null : exposureOf(users),
});

export async function redisDoor(origin: RedisOrigin, handshakes: Handshakes): Promise<Door> {
  const [{ name }, { timeoutMs }, address] = [origin, origin.access, await origin.entry()];
  return doorOf(name, 'redis', handshakes, async (tls) => {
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

export function etcdDoor(name: string, etcd: EtcdAccess, handshakes: Handshakes): Door {
  return doorOf(name, 'etcd', handshakes, async (tls) => {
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

export function watchOf(guard: CopyGuard, find: () => Door | Promise<Door>): SourceWatch {
  const visit = async () => securityOf(await find());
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
