/** Keyspace notifications: Redis' names for what commands do to keys, and their classes. */
import type { Arguments } from './arguments.ts';

/** The letters of the classes, in the order in which Redis prints them. A letter's place is its bit. */
export const CLASS_LETTERS = 'g$lshzxetdnKE';

export const classOfLetter = (letter: string): number => 1 << CLASS_LETTERS.indexOf(letter);

export interface KeyEvent {
  readonly name: string;
  readonly class: number;
  /** The command replaces its key with a result. An empty one only deletes the key. */
  readonly isStoring: boolean;
  /** Redis removes the old key first, so `new` comes even if there was one. */
  readonly isAlwaysNew: boolean;
}

export const keyEvent = (letter: string, name: string, isStoring = false): KeyEvent => ({
  name,
  class: classOfLetter(letter),
  isStoring,
  isAlwaysNew: false,
});

/** An event for each key that a command changes, in that order. The store adds `new` and `del`. */
export type Events = (args: Arguments) => readonly KeyEvent[];

export function emits(letter: string, ...names: string[]): Events {
  const events = names.map((name) => keyEvent(letter, name));
  return () => events;
}

export const emitsStored =
  (letter: string, name: string): Events =>
  () => [keyEvent(letter, name, true)];

export const NO_EVENTS: Events = () => [];

const ALL_LETTERS = 'g$lshzxetd';
const TEXT_BYTES_MAX = 64;

export const BAD_CLASSES = "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";
const NO_MISSES = "The event class 'm' is not supported, because reads do not reach every node.";

/** The bits of a text such as `KEA`. A string is an error. */
export function readClasses(bytes: Uint8Array): number | string {
  if (bytes.length > TEXT_BYTES_MAX) return BAD_CLASSES;
  let classes = 0;
  for (const letter of String.fromCharCode(...bytes).replaceAll('A', ALL_LETTERS)) {
    if (!CLASS_LETTERS.includes(letter)) return letter === 'm' ? NO_MISSES : BAD_CLASSES;
    classes |= classOfLetter(letter);
  }
  return classes;
}

export const classesText = (classes: number): string =>
  [...CLASS_LETTERS]
    .filter((letter) => (classes & classOfLetter(letter)) !== 0)
    .join('')
    .replace(ALL_LETTERS, 'A');
