/** Keyspace notifications: Redis' names for what commands do to keys, and their classes. */

import { classOfLetter } from '../event-classes.ts';
import type { Arguments } from './arguments.ts';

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
