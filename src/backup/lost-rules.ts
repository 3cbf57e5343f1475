/** Only a formation sets the rules that keep keys together, so a copy into another cluster cannot. */
import type { Ring } from '../core/router/ring.ts';
import { prefixesIn } from '../core/spread-prefixes.ts';
import type { Settings } from '../core/types.ts';

export interface LostRule {
  /** Completes "the cluster …". */
  readonly text: string;
  /** The flag of `kv serve` that would have kept the keys together. */
  readonly flag: string;
}

/** Names each way in which `target` separates keys that the source's settings keep together. */
export function lostRules({ named, groupCount }: Settings, target: Ring): LostRule[] {
  if (!target.isSplit) return [];
  const lost: LostRule[] = [];
  const kept = ['', ...target.tagPatterns.split(' ')];
  const patterns = named.tagPatterns.split(' ').filter((it) => !kept.includes(it));
  if (patterns.length > 0) {
    lost.push({ text: `lacks the tag patterns ${patterns.join(' ')}`, flag: '--tag-patterns' });
  }
  const flag = '--spread-prefixes';
  const before = prefixesIn(named.spreadPrefixes);
  const now = prefixesIn(target.spreadPrefixes);
  const added = now.filter((prefix) => !before.some((it) => prefix.startsWith(it)));
  if (before.length > 0 && now.length === 0) {
    lost.push({ text: `spreads all keys, and not only ${named.spreadPrefixes}`, flag });
  } else if (before.length > 0 && added.length > 0) {
    lost.push({ text: `also spreads ${added.join(' ')}`, flag });
  } else if (before.length === 0 && now.length > 0 && groupCount > 1) {
    lost.push({ text: `separates ${now.join(' ')} from other keys of the same tag`, flag });
  }
  return lost;
}
