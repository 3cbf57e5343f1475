/**
 * /api/v1/cluster/fetches: when a backup last fetched each group's snapshot and its log.
 *
 * A node knows only what it has sent since it started, and not whether the reader stored it.
 */

import type { NodeFacts } from '../../runtime/node-facts.ts';
import { json } from '../http/answer.ts';
import type { Members } from '../http/members.ts';
import type { Route } from '../http/route.ts';
import type { ClusterFetches, GroupFetches } from './types.ts';

type Facts = NodeFacts<'routes'>;

const OWN_PATH = '/api/v1/peer/fetches';

export class Fetches {
  readonly #node: Facts;
  readonly #members: Members;
  /** By group: when it sent a whole snapshot, and when a reader had all of the log. */
  readonly #snapshots = new Map<number, number>();
  readonly #logs = new Map<number, number>();

  constructor(node: Facts, members: Members) {
    this.#node = node;
    this.#members = members;
  }

  noteSnapshot(group: number): void {
    this.#snapshots.set(group, performance.now());
  }

  noteLog(group: number): void {
    this.#logs.set(group, performance.now());
  }

  routes(): Route[] {
    const rule = { methods: ['GET'], needs: 'user', isShared: true } as const;
    return [
      { ...rule, path: OWN_PATH, answer: () => json(200, { groups: this.#own() }) },
      { ...rule, path: '/api/v1/cluster/fetches', answer: () => this.#all() },
    ];
  }

  #own(): GroupFetches[] {
    const ageOf = (at: number | undefined) =>
      at === undefined ? null : Math.floor(performance.now() - at);
    return this.#node.routes.map(({ id }) => ({
      group: id,
      snapshotAgeMs: ageOf(this.#snapshots.get(id)),
      logAgeMs: ageOf(this.#logs.get(id)),
    }));
  }

  async #all() {
    const { peers } = this.#members;
    const answers = (await this.#members.askPeers(OWN_PATH)) as (Partial<ClusterFetches> | null)[];
    const own = this.#own();
    const all = [...own, ...answers.flatMap((answer) => answer?.groups ?? [])];
    const newest = (group: number, age: 'snapshotAgeMs' | 'logAgeMs'): number | null => {
      const ages = all.flatMap((it) => (it.group === group ? (it[age] ?? []) : []));
      return ages.length === 0 ? null : Math.min(...ages);
    };
    return json(200, {
      groups: own.map(({ group }) => ({
        group,
        snapshotAgeMs: newest(group, 'snapshotAgeMs'),
        logAgeMs: newest(group, 'logAgeMs'),
      })),
      silent: peers.filter((_, at) => answers[at]?.groups === undefined).map(({ node }) => node),
    } satisfies ClusterFetches);
  }
}
