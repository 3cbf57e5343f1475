/**
 * The hosts on which the workers of job queues run: those with an open connection that has sent a
 * blocking pop. A worker pops on one connection and writes on others, so only its host relates them.
 */
import type { Connection } from './connection.ts';

export interface WorkerHost {
  /** The number of the host's connections that have sent a blocking pop. */
  connections: number;
  /** One of them has sent BRPOP, which takes from the tail of a list. */
  popsTail: boolean;
}

export const hostOf = ({ address }: Connection): string => address.replace(/:\d+$/, '');

export class WorkerHosts {
  /** When gossip last said that a node, perhaps this one, has begun to close its connections. */
  nodeLeftAt = Number.NEGATIVE_INFINITY;
  /** There are workers, and a group is nearly full. requests/after-pop.ts keeps this current. */
  needMargin = false;
  /** The memory, the disks or `maxmemory` are nearly full, so workers may need their margin far below the quota. */
  isRoomShort = false;
  readonly #hosts = new Map<string, WorkerHost>();

  get isEmpty(): boolean {
    return this.#hosts.size === 0;
  }

  find(connection: Connection): WorkerHost | null {
    return this.#hosts.get(hostOf(connection)) ?? null;
  }

  /** Call it for a connection's first blocking pop. */
  add(connection: Connection, popsTail: boolean): void {
    const host = this.find(connection) ?? { connections: 0, popsTail };
    this.#hosts.set(hostOf(connection), host);
    host.connections++;
    host.popsTail ||= popsTail;
    connection.isWorker = true;
  }

  forget(connection: Connection): void {
    if (--this.find(connection)!.connections === 0) this.#hosts.delete(hostOf(connection));
  }
}
