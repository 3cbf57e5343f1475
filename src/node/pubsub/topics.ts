/** The channels and patterns that have subscribers on one node. */
import { Glob } from '../../base/glob.ts';
import { WORK } from '../../core/budget/budget.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import { TOPIC, TOPIC_KINDS, type TopicKind } from '../../core/protocol/resp/pubsub.ts';

/** Trying a pattern, without the steps of its loops. */
const MATCH_WORK = 16 * WORK.STEP;

/** What a subscription counts towards the limit. Every node keeps a table for each pattern. */
export const bytesOf = (kind: TopicKind, name: string): number =>
  kind === TOPIC.PATTERN ? 4096 + 128 * name.length : 512 + name.length;

export class Topic {
  readonly kind: TopicKind;
  readonly name: string;
  /** The number of the topic's subscribers. */
  count = 0;
  #glob: Glob | null = null;

  constructor(kind: TopicKind, name: string) {
    this.kind = kind;
    this.name = name;
  }

  /** Whether the channel matches this topic, which must be a pattern. Call `takeWork` afterwards. */
  matches(channel: Uint8Array): boolean {
    this.#glob ??= new Glob(latin1Bytes(this.name));
    // In Redis, even `*` does not match the empty channel.
    return channel.length === 0 ? this.name === '' : this.#glob.matches(channel, 0, channel.length);
  }

  takeWork(): number {
    return MATCH_WORK + WORK.STEP * this.#glob!.takeSteps();
  }
}

export class Topics {
  readonly byKind: readonly Map<string, Topic>[] = TOPIC_KINDS.map(() => new Map());
  /** The sum of `bytesOf`, once for each topic. */
  bytes = 0;

  find(kind: TopicKind, name: string): Topic | null {
    return this.byKind[kind]!.get(name) ?? null;
  }

  countOf(kind: TopicKind, name: string): number {
    return this.find(kind, name)?.count ?? 0;
  }

  /** A topic exists while its count is above 0. */
  set(kind: TopicKind, name: string, count: number): Topic {
    const topic = this.find(kind, name) ?? new Topic(kind, name);
    this.bytes += bytesOf(kind, name) * (Math.sign(count) - Math.sign(topic.count));
    topic.count = count;
    if (count > 0) this.byKind[kind]!.set(name, topic);
    else this.byKind[kind]!.delete(name);
    return topic;
  }

  /** It may be paused, and then also sees the topics that were added meanwhile. */
  *all(): Generator<Topic, void> {
    for (const topics of this.byKind) yield* topics.values();
  }
}
