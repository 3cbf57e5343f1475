/** The cluster as the target of an import. */

import type { Expiry as WrittenExpiry } from '../../../clients/js/apex_kv.mjs';
import { EXIT } from '../../base/exit.ts';
import type { Access } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import { accessErrorOf } from '../../client/resp-login.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { ClusterConnection } from '../connection.ts';
import { TransferFailure } from '../failure.ts';
import { type Limits, limitsAt } from '../limits.ts';
import type { Expiry, Item } from '../reader.ts';
import { WrittenKeys } from '../safety/written-keys.ts';
import { allEnded, KeyWriter, type Upload } from '../writer.ts';
import { clockByKey, type Reading } from './clocks.ts';

export class Target {
  /**
   * If the two sides' clocks agree, keys keep the exact time of their expiry. Otherwise they keep
   * their remaining time.
   */
  clocksAgree = false;
  readonly connection: ClusterConnection;
  readonly writer: KeyWriter;
  readonly limits: Limits;
  readonly written = new WrittenKeys();

  private constructor(connection: ClusterConnection, writer: KeyWriter, limits: Limits) {
    this.limits = limits;
    this.connection = connection;
    this.writer = writer;
  }

  static async open(to: readonly Address[], timeoutMs: number, access: Access): Promise<Target> {
    const connection = new ClusterConnection(to, timeoutMs, access);
    await connection.open('--to');
    const limits = await connection
      .demandServedLevel('the cluster')
      .then(() => limitsAt(connection))
      .catch((error) => {
        connection.close();
        throw error;
      });
    return new Target(connection, await KeyWriter.open(to, timeoutMs, access), limits);
  }

  /** Writes to the connection's database. Some keys may be written although it fails. */
  async write(items: readonly Item[], written: (item: Item) => void): Promise<void> {
    const db = this.connection.database;
    const write = async (item: Item): Promise<void> => {
      await this.writer.write({ db, key: item.key }, item.parts, this.expiryOf(item.expiry));
      written(item);
    };
    await allEnded(items.map(write));
  }

  begin(key: Uint8Array): Upload {
    return this.writer.begin({ db: this.connection.database, key });
  }

  expiryOf(expiry: Expiry | null): WrittenExpiry {
    if (expiry === null) return {};
    if (this.clocksAgree && expiry.at !== null) return { expiresAtMs: expiry.at };
    const leftMs = expiry.leftMs - BigInt(Math.floor(performance.now() - expiry.readAt));
    // A key whose time is up still replaces an older copy.
    return { ttlMs: leftMs > 0n ? leftMs : 1n };
  }

  /** Reads the cluster's clock from a key that has an expiry. */
  readClock(key: Uint8Array): Promise<Reading | null> {
    return clockByKey(async (commands) => {
      const replies = await this.connection.send(commands);
      const error = replies.find(({ kind }) => kind === '-');
      if (error === undefined) return replies;
      const message = `the cluster refused a read: ${textOf(error)}`;
      throw accessErrorOf(error) ?? new TransferFailure(EXIT.ERROR, message);
    }, key);
  }

  async close(): Promise<void> {
    this.connection.close();
    await Promise.all([this.writer.close(), this.written.close()]);
  }
}
