/** Which checks a list has, in which size, and which share of the system tests a commit gets. */
import { spawnSync } from 'node:child_process';

import type { Size } from '../../test/system/harness/size.ts';
import { type Check, type ListName, SHARES, type Share } from './check.ts';
import { CHECKS } from './registry.ts';

const NESTED_LISTS: readonly ListName[] = ['test', 'ci', 'full'];

const LIST_SIZES: Readonly<Record<ListName, Size>> = {
  test: 'short',
  ci: 'short',
  full: 'full',
  endless: 'large',
  bench: 'short',
};

export const sizeOf = (list: ListName): Size => LIST_SIZES[list];

const isSearch = (check: Check): boolean => check.searchSeconds !== undefined;

export function listsOf(check: Check): ListName[] {
  const { list = 'ci', large } = check;
  const at = NESTED_LISTS.indexOf(list);
  const lists = at < 0 ? [list] : NESTED_LISTS.slice(at);
  if (isSearch(check) || large !== undefined) lists.push('endless');
  return lists;
}

/** `share` matters only for the list `ci`. Without one, that list has every share. */
export function checksOf(list: ListName, share?: Share): Check[] {
  const checks = CHECKS.filter((check) => listsOf(check).includes(list));
  // The searches come first, because a machine may not have the time for a whole round.
  if (list === 'endless') return withBuilds([...checks.filter(isSearch), ...checks]);
  if (list !== 'ci' || share === undefined) return checks;
  return checks.filter((check) => check.share === undefined || check.share === share);
}

export const checkNamed = (name: string): Check | undefined =>
  CHECKS.find((check) => check.name === name);

/** Each check once, and after the build that it uses. */
export function withBuilds(checks: readonly Check[]): Check[] {
  const withBuild = (check: Check): Check[] =>
    check.after === undefined ? [check] : [...withBuild(checkNamed(check.after)!), check];
  return [...new Set(checks.flatMap(withBuild))];
}

/** The hash chooses, so a commit gets the same share on every machine and in a shallow clone. */
export function shareOf(commit: string): Share {
  return SHARES[Number.parseInt(commit.slice(0, 8), 16) % SHARES.length]!;
}

/** Null outside a clone. */
export function currentCommit(): string | null {
  const { status, stdout } = spawnSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8' });
  return status === 0 ? stdout.trim() : null;
}
