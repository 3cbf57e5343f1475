/**
 * Writes keys with a deadline. They are proposed directly at the leader, like an operator's
 * commands, and get no reply.
 *
 * The history records a write of unknown outcome, and an expiry that may happen at any time,
 * because clients do not see log time. The replicas' hash chains check the result.
 */
import { asciiBytes } from '../../../src/base/text.ts';
import type { StoreCall } from '../../check/linearizable/store.ts';
import type { Cluster } from '../../run/cluster.ts';
import { newestLeader } from '../../run/membership.ts';
import { recur } from '../../run/recur.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import type { History } from '../replies/history.ts';
import { putUntil } from './raw-commands.ts';

const EXPIRING_EVENT = eventKind('expiring');
const KEYS = 5;
/** Writes of unknown outcome make a history expensive to check. */
const WRITES_MAX = 25;

export const expiringKey = (stream: Stream): string => `t${stream.below(KEYS)}`;

export class ExpiringKeys {
  readonly #cluster: Cluster;
  readonly #history: History;
  readonly #stream: Stream;
  #serial = 0;
  isOver = false;

  constructor(cluster: Cluster, history: History) {
    this.#cluster = cluster;
    this.#history = history;
    this.#stream = cluster.world.streams.stream('expiring');
  }

  /** Writes about every `meanMs`; never if that is 0. */
  start(meanMs: number): void {
    const { scheduler } = this.#cluster.world;
    recur({ scheduler, kind: EXPIRING_EVENT, stream: this.#stream, meanMs }, () => {
      if (this.isOver || this.#serial >= WRITES_MAX) return 'over';
      this.#write();
      return 'again';
    });
  }

  #write(): void {
    const stream = this.#stream;
    const key = asciiBytes(expiringKey(stream));
    const ttlMs = stream.pick([0, 1, 20, 100, 500, 3_000]);
    for (const { state } of this.#cluster.running()) {
      if (state.ring === null) continue;
      const group = state.ring.ownerOf(key, 0, key.length);
      const leader = newestLeader(this.#cluster, group)?.config.self.id;
      if (leader !== state.self?.id) continue;
      const deadline = state.wall + ttlMs;
      this.#note(String.fromCharCode(...key), deadline);
      const value = asciiBytes(`e.${this.#serial}`);
      const command = putUntil(key, value, deadline);
      this.#cluster.admin(leader!, { kind: 'propose', group, commands: [command] });
      return;
    }
  }

  #note(key: string, deadline: number): void {
    const value = `e.${++this.#serial}`;
    const put: StoreCall = { name: 'put', value, deadline, condition: 'none', returnOld: false };
    for (const call of [put, { name: 'lapse', deadline } as const]) {
      this.#history.lost(this.#history.call('expiring', key, call, 0));
    }
  }
}
