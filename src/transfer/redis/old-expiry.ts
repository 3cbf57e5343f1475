/**
 * Redis before 7 sends its replicas a time to live. Here it would count from later, by the whole lag.
 *
 * So each such command is followed by the key's present expiry in Redis. That may be the result of a
 * later command, which does no harm: nothing expires until the cut-over, and that command follows too.
 * A key that is renamed gets the same under its new name.
 */

import { storeCommand } from '../../core/apply/table.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { argumentsOf } from '../batcher.ts';
import { copiesOf, type Unit } from '../follow/units.ts';
import { type Change, expiringKeyOf, targetDatabaseOf } from '../replayed/stream-words.ts';
import type { Source } from './source.ts';

const [MISSING, LASTING] = [-2n, -1n];
const READINGS_MAX = 5;

interface Place {
  readonly database: number;
  readonly key: Uint8Array;
  readonly unit: Unit;
}

/** Returns copies of the units, with the absolute times at their ends. */
export async function withExactTimes(units: Iterable<Unit>, source: Source): Promise<Unit[]> {
  const copies = copiesOf(units);
  const places = copies.flatMap((unit) => unit.changes.flatMap((change) => placesOf(change, unit)));
  for (const [database, own] of Map.groupBy(places, (place) => place.database)) {
    await source.select(database);
    for (let [left, readings] = [own, 1]; left.length > 0; readings++) {
      left = await addTimes(source, left, readings === READINGS_MAX);
    }
  }
  return copies;
}

function placesOf(change: Change, unit: Unit): Place[] {
  const key = expiringKeyOf(change);
  return key === null ? [] : [{ database: targetDatabaseOf(change), key, unit }];
}

/** Returns the places at which Redis' clock moved on during the reading. */
async function addTimes(source: Source, places: Place[], isLast: boolean): Promise<Place[]> {
  const replies = await source.ask([
    ['TIME'],
    ...places.flatMap(({ key }) => [['PTTL', key], ['TIME']]),
  ]);
  const timeAt = (at: number): bigint => {
    const [seconds, micros] = replies[at]!.items.map((item) => BigInt(textOf(item)!));
    return 1000n * seconds! + micros! / 1000n;
  };
  return places.filter(({ database, key, unit }, at) => {
    const [left, now] = [BigInt(textOf(replies[2 * at + 1]!)!), timeAt(2 * at + 2)];
    if (left === MISSING) return false;
    if (left !== LASTING && now !== timeAt(2 * at) && !isLast) return true;
    const args = argumentsOf(left === LASTING ? ['PERSIST', key] : ['PEXPIREAT', key, now + left]);
    unit.changes.push({ args, command: storeCommand(args)!, database });
    return false;
  });
}
