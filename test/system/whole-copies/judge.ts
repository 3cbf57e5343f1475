/**
 * The property itself: what a path must do with a source.
 *
 * 1. If the path carries all that the source has, the status is 0.
 * 2. Otherwise the status is not 0, and the message names what is missing.
 * 3. After a status of 0, both sides are equal in all that the path carries, apart from the gaps that a
 *    flag has accepted. The target has nothing more.
 */
import assert from 'node:assert/strict';
import { nameOfPart, PARTS } from '../../../src/transfer/account.ts';
import { type Carriage, carriageOf, type Path } from '../../../src/transfer/paths.ts';
import { BUSY, type Item, type Reading } from './reading.ts';
import type { Run } from './shell.ts';

/** What a path does with one item. The copy must not have one that is `absent`. */
export type Rule = (item: Item) => Carriage | 'absent';

/** A message names each missing item of these parts, unless they are many or the whole part is left out. */
const NAMED_PARTS = ['keys', 'search indexes'];
const NAMED_MAX = 15;
const SHOWN_MAX = 8;
const SHOWN_CHARACTERS = 60;

/** The list of what each path carries decides, unless `isGap` names an item of a carried part. */
export function ruleOf(path: Path, isGap: (item: Item) => boolean = () => false): Rule {
  return (item) => {
    const carriage = carriageOf(path, PARTS.find((it) => nameOfPart(it) === item.part)!);
    return carriage === 'carried' && isGap(item) ? 'gap' : carriage;
  };
}

export const gapsIn = (source: Reading, rule: Rule): Item[] =>
  [...source.values()].filter((it) => it.type !== 'match' && rule(it) === 'gap');

const outcomeOf = ({ line, status, text }: Run): string => `${line} ended with ${status}:\n${text}`;

/** Rule 1. */
export function demandSuccess(run: Run): void {
  assert(run.status === 0, `The path carries all data, but ${outcomeOf(run)}`);
}

/** Rule 2, for a cause that is no item. */
export function demandRefusal(run: Run, cause: RegExp): void {
  assert(run.status !== 0 && cause.test(run.text), `Expected ${cause}, but ${outcomeOf(run)}`);
}

/** Rule 2. */
export function demandNamed(run: Run, gaps: readonly Item[]): void {
  for (const [part, items] of Map.groupBy(gaps, (it) => it.part)) {
    const names = items.map(({ name }) => name);
    const isWholePart = run.text.includes(`${part} are left out`);
    const isListed = NAMED_PARTS.includes(part) && items.length <= NAMED_MAX && !isWholePart;
    const unnamed = isListed
      ? names.filter((it) => /^[!-~]+$/.test(it) && !run.text.includes(it))
      : [part].filter((it) => !run.text.includes(it));
    assert(run.status !== 0, `The copy lacks ${part} (${names.join(' ')}), but ${outcomeOf(run)}`);
    assert(unnamed.length === 0, `The message lacks ${unnamed.join(', ')}. ${outcomeOf(run)}`);
  }
}

function differenceOf(label: string, source?: Item, target?: Item): string | null {
  if (source?.value === target?.value && source?.part === target?.part) return null;
  if (target === undefined) return `${label} is missing`;
  if (source === undefined) return `${label} is only in the copy`;
  if (source.part !== target.part) return `${label} went from ${source.part} to ${target.part}`;
  let at = 0;
  while (source.value[at] === target.value[at]) at++;
  const around = ({ value }: Item) =>
    value.slice(Math.max(0, at - SHOWN_CHARACTERS), at + SHOWN_CHARACTERS);
  return `${label} differs, a ${source.type}:\n    source …${around(source)}…\n    copy   …${around(target)}…`;
}

/** Whether the copy has the lease with its time to live and its value, under a higher token, without owner and keys. */
function isBlocked(source: Item, copy?: Item): boolean {
  if (copy?.type !== 'lease') return false;
  const [was, is] = [source, copy].map(
    (it) =>
      Object.fromEntries(JSON.parse(it.value)[2]) as Record<
        'ttl' | 'value' | 'token' | 'owner' | 'keys',
        unknown
      >,
  );
  const isKept = is!.ttl === was!.ttl && is!.value === was!.value;
  return (
    isKept && Number(is!.token) > Number(was!.token) && is!.owner === '' && Number(is!.keys) === 0
  );
}

function differencesOf(source: Reading, target: Reading, rule: Rule): string[] {
  const carriageAt = (label: string): ReturnType<Rule> => {
    const item = (source.get(label) ?? target.get(label))!;
    const key = item.found === undefined ? undefined : source.get(item.found);
    // A match shares the fate of its key.
    return key === undefined || rule(item) !== 'carried' ? rule(item) : rule(key);
  };
  return [...new Set([...source.keys(), ...target.keys()])].flatMap((label) => {
    const carriage = carriageAt(label);
    if (carriage === 'apart' || (carriage === 'gap' && source.has(label))) return [];
    const own = source.get(label);
    if (carriage === 'ended' && own?.type === 'lease')
      return isBlocked(own, target.get(label)) ? [] : `${label} is not taken for nobody`;
    const expected = carriage === 'ended' || carriage === 'absent' ? undefined : own;
    return differenceOf(label, expected, target.get(label)) ?? [];
  });
}

/** Rule 3. */
export function demandEqual(source: Reading, target: Reading, rule: Rule): void {
  const all = differencesOf(source, target, rule);
  const shown = all.slice(0, SHOWN_MAX).join('\n  ');
  assert(
    all.length === 0,
    `The status was 0, but the copy has ${all.length} differences:\n  ${shown}`,
  );
}

const isBusy = ({ name, part }: Item): boolean => part === 'keys' && name.startsWith(BUSY);

const only = (reading: Reading, isKept: (item: Item) => boolean): Reading =>
  new Map([...reading].filter(([, item]) => isKept(item)));

/**
 * Returns the source as it was at the one of `moments` that is nearest to the target. A moment has only
 * the busy keys, which lie in one group. So a snapshot must have all of them at the same moment.
 */
export function atOneMoment(
  source: Reading,
  moments: readonly Reading[],
  target: Reading,
  rule: Rule,
): Reading {
  const copied = only(target, isBusy);
  const distances = moments.map((it) => differencesOf(it, copied, rule).length);
  const nearest = moments[distances.indexOf(Math.min(...distances))]!;
  return new Map([...only(source, (it) => !isBusy(it)), ...nearest]);
}
