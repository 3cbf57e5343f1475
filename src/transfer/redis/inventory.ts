/** What a plain import finds in a running Redis before it copies: masters, databases and search indexes. */
import type { Address } from '../../client/address.ts';
import type { Declaration } from '../../core/features/search/public.ts';
import type { Account } from '../account.ts';
import { TransferFailure } from '../failure.ts';
import { sendingTo } from '../search-indexes.ts';
import { type Plan, planOf, type Wish } from './databases.ts';
import { placeOf } from './from-redis.ts';
import { indexesOfRedis, reportIndexGaps } from './index-definitions.ts';
import type { Master, RedisOrigin } from './origin.ts';
import { SlotsMoving } from './slots.ts';
import type { Source } from './source.ts';

export class Inventory {
  readonly servers: { readonly source: Source; readonly plan: Plan }[] = [];
  declarations: readonly Declaration[] = [];
  /** The masters of a Redis Cluster, or null if only the server in the URL is copied. */
  #masters: readonly Master[] | null = null;
  readonly #opened: Source[] = [];
  readonly #origin: RedisOrigin;
  readonly #account: Account;

  constructor(origin: RedisOrigin, account: Account) {
    this.#origin = origin;
    this.#account = account;
  }

  /** With a pattern, the source is only the keys that match. */
  async take(wish: Wish, pattern: string): Promise<void> {
    const account = this.#account;
    const own = await this.#open(await this.#origin.entry());
    for (const note of own.survey.notes) this.#account.progress.say(`note: ${note}`);
    if (own.survey.isInCluster === null)
      this.#miss(
        `${own.source.name} may be one node of a Redis Cluster. It refused INFO and HELLO`,
      );
    if (own.survey.isInCluster === true) this.#masters = await this.#findMasters();
    const masters = this.#masters?.map(({ address }) => this.#open(address)) ?? [own];
    for (const { source, survey } of await Promise.all(masters)) {
      const plan = planOf(survey, wish);
      for (const gap of plan.gaps) account.miss(gap);
      for (const { index } of plan.copies) account.expect('databases', placeOf(source, index));
      this.servers.push({ source, plan });
    }
    if (pattern !== '*') return;
    // Every master of a Redis Cluster has all definitions.
    await own.source.select(wish.source ?? 0);
    const indexes = await indexesOfRedis(sendingTo(own.source));
    if ((wish.source ?? 0) !== 0 && !indexes.areOfDatabase) return;
    reportIndexGaps(indexes, this.#account);
    this.declarations = indexes.declarations;
  }

  /** Call it after the copy. A key whose slot has moved meanwhile may have been read at neither master. */
  async review(): Promise<void> {
    if (this.#masters === null) return;
    const sides = [this.#masters, await this.#origin.settledMasters()];
    const [before, now] = sides.map((all) => all.map(({ source }) => source).join());
    if (before !== now) this.#miss('slots have moved in the Redis Cluster. Import it again');
  }

  close(): void {
    for (const source of this.#opened) source.close();
  }

  #findMasters(): Promise<Master[] | null> {
    return this.#origin.settledMasters().catch((error) => {
      if (!(error instanceof TransferFailure) || error instanceof SlotsMoving) throw error;
      const cause = `${this.#origin.name} is one node of a Redis Cluster, whose other masters are not copied`;
      this.#miss(`${cause}: ${error.message}`);
      return null;
    });
  }

  async #open(address: Address) {
    const source = this.#origin.connect(address);
    this.#opened.push(source);
    return { source, survey: await source.open(this.#origin.access.password) };
  }

  #miss(text: string): void {
    this.#account.miss({ part: 'masters', text, count: null });
  }
}
