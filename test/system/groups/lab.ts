/** A cluster of several groups in three zones, and the commands of its operator. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { addressText } from '../../../src/client/address.ts';
import type { GroupsView } from '../../../src/runtime/groups/types.ts';
import { Cluster } from '../harness/cluster.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { type Ran, run } from '../harness/run.ts';
import { untilSettled, untilView } from './placement.ts';

/** The memory rule then leaves room for every group on a node. */
const QUOTA = '32MiB';
const ZONES_EVERY_MS = 200;

export const zoneOf = (id: number): string => ['a', 'b', 'c'][(id - 1) % 3]!;

export interface Size {
  readonly isShort: boolean;
  readonly groups: number;
  /** Those that are written before the first change. */
  readonly keys: number;
}

export class Lab {
  readonly cluster: Cluster;
  readonly size: Size;
  /** The nodes that should run now. */
  members = [1, 2, 3];

  private constructor(cluster: Cluster, size: Size) {
    this.cluster = cluster;
    this.size = size;
  }

  /** Further nodes get no flag about the cluster, only their zone. */
  static async boot(folder: string, size: Size): Promise<Lab> {
    const forming = ['--groups', `${size.groups}`, '--quota', QUOTA];
    const argsOf = (flags: readonly string[], id: number) => [
      ...['serve', ...flags, '--wal-dir', folder, '--zone', zoneOf(id)],
      ...(id <= 3 ? forming : []),
    ];
    return new Lab(await Cluster.boot({ name: 'groups', folder, argsOf }, false), size);
  }

  addressOf(id: number): string {
    return addressText(this.cluster.address(id));
  }

  get addresses(): string[] {
    return this.members.map((id) => this.addressOf(id));
  }

  attempt(...words: string[]): Promise<Ran> {
    return run(LAUNCHER, words, { env: { ...process.env, APEX_NODES: this.addresses.join() } });
  }

  /** It must succeed. Returns both of its streams. */
  async kv(...words: string[]): Promise<string> {
    const { status, out, complaints } = await this.attempt(...words);
    assert.equal(status, 0, `kv ${words.join(' ')}:\n${out}${complaints}`);
    return out + complaints;
  }

  /** Repeats a command that is harmless to repeat, until what it prints fits. */
  async untilSaid(pattern: RegExp, ...words: string[]): Promise<Ran> {
    for (let tries = 1; ; tries++) {
      const ran = await this.attempt(...words);
      if (pattern.test(ran.out + ran.complaints)) return ran;
      assert(
        tries < 60,
        `kv ${words.join(' ')} never said ${pattern}:\n${ran.out}${ran.complaints}`,
      );
      await sleep(500);
    }
  }

  view(what: string, fits: (view: GroupsView) => boolean): Promise<GroupsView> {
    return untilView(this.cluster, this.members, what, fits);
  }

  untilSettled(): Promise<GroupsView> {
    return untilSettled(this.cluster, this.members);
  }

  /**
   * Reads every replica's own configuration until the returned function is called. During a move the
   * old and the new voters are two sets, and no set may have two nodes of one zone.
   */
  watchZones(): () => Promise<number> {
    let isOver = false;
    const watching = (async () => {
      let checked = 0;
      for (let turn = 0; !isOver; await sleep(ZONES_EVERY_MS)) {
        const health = await this.cluster.health(this.members[turn++ % this.members.length]!);
        for (const { group, configuration } of health?.groups ?? []) {
          for (const half of group === 0 ? [] : [configuration.voters, configuration.outgoing]) {
            const ids = half.map(({ id }) => id);
            assert.equal(new Set(ids.map(zoneOf)).size, ids.length, `group ${group} is on ${ids}`);
          }
          checked++;
        }
      }
      return checked;
    })();
    watching.catch(() => {});
    return () => {
      isOver = true;
      return watching;
    };
  }
}
