/**
 * The numbers of subscribers that a request brings, as docs/internals/formats/apply.md describes them.
 * No workload has so many channels that the list is partial, and the reference knows no such list.
 */
import { bytesOf } from './commands.ts';
import { matchesGlob } from './glob.ts';

export interface Counted {
  /** 0: a channel. 1: a pattern. 2: a shard channel. */
  readonly kind: number;
  readonly name: string;
  readonly count: number;
}

/** The only channels that clients subscribe to by name, apart from a shard channel. */
export const NAMED_CHANNELS = ['{m0}', '{m1}'] as const;

/** Each subset of NAMED_CHANNELS, as a node could have counted it. */
export const POSSIBLE_COUNTS = Array.from({ length: 2 ** NAMED_CHANNELS.length }, (_, bits) =>
  NAMED_CHANNELS.flatMap((name, at) => ((bits >> at) & 1 ? [{ kind: 0, name, count: 1 }] : [])),
);

const numberOf = (text: string): number =>
  [...text].reduce((value, byte) => 256 * value + byte.charCodeAt(0), 0);

export function countedIn(key: string): Counted[] {
  const rows: Counted[] = [];
  for (let rest = key.slice(1); rest !== '';) {
    const end = 7 + numberOf(rest.slice(5, 7));
    rows.push({
      kind: rest.charCodeAt(0),
      name: rest.slice(7, end),
      count: numberOf(rest.slice(1, 5)),
    });
    rest = rest.slice(end);
  }
  return rows;
}

export function receiversOf(rows: readonly Counted[], channel: string, isShard: boolean): number {
  const reaches = ({ kind, name }: Counted): boolean =>
    kind === 1
      ? !isShard &&
        channel !== '' &&
        matchesGlob(bytesOf(name), bytesOf(channel), 0, channel.length)
      : kind === (isShard ? 2 : 0) && name === channel;
  return rows.filter(reaches).reduce((sum, { count }) => sum + count, 0);
}
