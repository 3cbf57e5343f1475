/** The classes of keyspace notifications, as the setting `notify-keyspace-events` spells them. */

/** The letters of the classes, in the order in which Redis prints them. A letter's place is its bit. */
export const CLASS_LETTERS = 'g$lshzxetdnKE';

export const classOfLetter = (letter: string): number => 1 << CLASS_LETTERS.indexOf(letter);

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
