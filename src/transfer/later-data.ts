/** The data that a cluster holds only from a recent feature level on. A tool looks for it before it writes. */
import { EXIT } from '../base/exit.ts';
import { DATA_TYPES, HOLDINGS } from '../core/apply/features.ts';
import { SINCE } from '../core/capabilities.ts';
import { TransferFailure } from './failure.ts';
import { adviceAt, type Named } from './switch-over/advice.ts';

export interface LaterData {
  /** The data's name in messages, in the plural. */
  readonly name: string;
  readonly level: number;
}

export const SEARCH_INDEXES: LaterData = { name: 'search indexes', level: SINCE.search };

/** The types that a cluster may lack although it has collections. */
export const LATER_TYPES: ReadonlyMap<string, LaterData> = new Map(
  DATA_TYPES.map(({ shape, title, level }) => [shape.name, { name: `${title}s`, level }]),
);

/** A cluster at this level can hold all of the data above. */
export const LEVEL_FOR_ALL_DATA = Math.max(
  ...[...HOLDINGS, ...DATA_TYPES].map(({ level = 0 }) => level),
);

export const raiseText = (level: number): string =>
  `Upgrade every node, then run \`kv config set feature-level ${level}\``;

/** `source` is the name of the server or file that has the data. */
export function levelFailure(source: string, { name, level }: LaterData, target: Named): Error {
  const cause = `${source} has ${name}, which need feature level ${level} in ${target.name}`;
  return new TransferFailure(EXIT.ERROR, `${cause}. ${adviceAt(target, raiseText(level))}.`);
}
