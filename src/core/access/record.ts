/**
 * The catalog's record of all users: one line for each, ordered by name.
 *
 *   name · the revision that created the user · its rules        separated by spaces
 *
 * Without the record there is only `default`, who may do everything.
 */
import { asciiBytes } from '../../base/text.ts';

export const USERS_RECORD = asciiBytes('users');
export const USERS_BYTES_MAX = 256 * 1024;
export const DEFAULT_USER = 'default';

const DEFAULT_LINE = `${DEFAULT_USER} 0 on nopass ~* &* +@all`;

export const isUserName = (name: string): boolean => /^[\w.@+=,/-]{1,128}$/.test(name);

export interface UserLine {
  readonly name: string;
  readonly created: number;
  readonly rules: readonly string[];
}

export const nameIn = (line: string): string => line.slice(0, line.indexOf(' '));

export function readLine(line: string): UserLine {
  const [name, created, ...rules] = line.split(' ');
  return { name: name!, created: Number(created), rules };
}

export const writeLine = ({ name, created, rules }: UserLine): string =>
  [name, created, ...rules].join(' ');

/** A space sorts before every character of a name, so lines sort like their names. */
export const linesOf = (record: string): string[] =>
  record === '' ? [DEFAULT_LINE] : record.split('\n');

export const recordOf = (lines: string[]): string => lines.sort().join('\n');
