/** The keys of the clients whose replies are compared with the reference store. */
import type { GroupId } from '../../../src/base/units.ts';
import { type Ring, ringOf } from '../../../src/core/router/ring.ts';
import { violate } from '../../check/online/violate.ts';
import type { Cluster } from '../../run/cluster.ts';
import type { Stream } from '../../world/streams.ts';
import type { Refusal } from '../native/pipeline.ts';
import { checkRefusal } from './reply-checks.ts';

/** With several groups, these tags select different ones. */
const PREFIXES = ['{a}', '{b}', '{c}', '{d}'];
const MATCHED_PREFIXES = ['{a}', 't:b:', 't:c:', '{t:c:}'];
const MIXED_PERMILLE = 20;
const DATABASES = [0, 0, 0, 1, 1, 15];

export const drawDatabase = (stream: Stream): number => stream.pick(DATABASES);

export class CheckedKeys {
  readonly ring: Ring;
  readonly #name: string;
  readonly #stream: Stream;
  readonly #prefixes: readonly string[];
  #count = 0;

  constructor(name: string, cluster: Cluster, stream: Stream) {
    this.ring = ringOf(cluster.config.node.settings);
    this.#prefixes = this.ring.tagPatterns === '' ? PREFIXES : MATCHED_PREFIXES;
    this.#name = name;
    this.#stream = stream;
  }

  drawPrefix(): string {
    return this.#stream.pick(this.ring.isSplit ? this.#prefixes : PREFIXES.slice(0, 1));
  }

  /** A read of this key makes a payload unique. Now and then it is of another group. */
  drawUnique(prefix: string): string {
    const tag = this.#stream.permille(MIXED_PERMILLE) ? this.#stream.pick(this.#prefixes) : prefix;
    return `${tag}${this.#name}.${++this.#count}`;
  }

  groupOf(key: Uint8Array): GroupId {
    return this.ring.ownerOf(key, 0, key.length);
  }
}

export function checkRefusalOf(
  hasSeveralGroups: boolean,
  { code, outcome }: Refusal,
  cluster: Cluster,
): void {
  cluster.probes.sometimes('transaction-across-groups', code === 'CROSSSLOT');
  if (code !== 'CROSSSLOT' || !hasSeveralGroups) checkRefusal(code, outcome);
  if (code !== 'FEATURE_LEVEL_TOO_LOW') return;
  violate('availability', 'a cluster that serves says that its feature level is too low');
}
