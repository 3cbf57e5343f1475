/**
 * Matches a pattern of KEYS byte by byte, and retries the last `*` after a mismatch. The real store
 * compiles the pattern instead. src/base/glob.ts has the rules.
 */

const STAR = 0x2a;
const DASH = 0x2d;
const QUESTION_MARK = 0x3f;
const OPEN = 0x5b;
const ESCAPE = 0x5c;
const CLOSE = 0x5d;
const CARET = 0x5e;
const NO_MATCH = -1;

/** Whether bytes [from, to) of `text` match. */
export function matchesGlob(
  pattern: Uint8Array,
  text: Uint8Array,
  from: number,
  to: number,
): boolean {
  if (pattern.length === 1 && pattern[0] === STAR) return true;
  // In Redis only a single `*` matches the empty key.
  if (from === to) return pattern.length === 0;
  let place = 0;
  let afterStar = NO_MATCH;
  let starEnd = from;
  for (let at = from; at < to;) {
    if (place < pattern.length && pattern[place] === STAR) {
      afterStar = ++place;
      starEnd = at;
      continue;
    }
    place = place < pattern.length ? matchByte(pattern, place, text[at]!) : NO_MATCH;
    if (place !== NO_MATCH) at++;
    else if (afterStar === NO_MATCH) return false;
    else {
      place = afterStar;
      at = ++starEnd;
    }
  }
  while (place < pattern.length && pattern[place] === STAR) place++;
  return place === pattern.length;
}

/** Returns the place after the pattern's next element, or NO_MATCH. */
function matchByte(pattern: Uint8Array, place: number, byte: number): number {
  const first = pattern[place]!;
  if (first === QUESTION_MARK) return place + 1;
  if (first === OPEN) return matchClass(pattern, place + 1, byte);
  const literal = first === ESCAPE && place + 1 < pattern.length ? place + 1 : place;
  return pattern[literal] === byte ? literal + 1 : NO_MATCH;
}

function matchClass(pattern: Uint8Array, from: number, byte: number): number {
  const isNegated = pattern[from] === CARET;
  let isMember = false;
  let place = isNegated ? from + 1 : from;
  for (; place < pattern.length && pattern[place] !== CLOSE; place++) {
    let low = pattern[place]!;
    let high = low;
    if (low === ESCAPE && place + 1 < pattern.length) {
      low = pattern[++place]!;
      high = low;
    } else if (place + 2 < pattern.length && pattern[place + 1] === DASH) {
      place += 2;
      high = pattern[place]!;
    }
    isMember ||= (signed(byte) - signed(low)) * (signed(byte) - signed(high)) <= 0;
  }
  return isMember === isNegated ? NO_MATCH : Math.min(place + 1, pattern.length);
}

const signed = (byte: number): number => (byte << 24) >> 24;
