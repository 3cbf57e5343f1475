/** Makes the requests of a load from its template. Keys and elements change from one request to the next. */
import {
  documentWith,
  elementName,
  keyName,
  placeOf,
  SCRIPT,
  SCRIPT_SHA1,
  type Size,
  scoreOf,
  textOf,
  times,
  type Words,
} from './data.ts';
import type { Load } from './loads.ts';

/** What a placeholder's word may depend on. */
interface Draw {
  readonly size: Size;
  /** The number of the request. */
  readonly request: number;
  readonly key: number;
  /** The number of an element that every key has. */
  readonly element: number;
  /** The number of an element that no key has at first. */
  readonly fresh: number;
  readonly lastReply: string;
}

const KEY_REPEATS = 2;
/** After so many requests for each key, a load that removes nothing starts over. */
const VISITS_OF_CYCLE = 8;
/** It shares no factor with a number of elements, so its multiples reach all of them. */
const STRIDE = 37;

const middle = ({ size }: Draw): number => size.elements / 2;

/** By placeholder. Several names with spaces between them have the same word. */
// biome-ignore format: a table
const WORDS: Readonly<Record<string, string | ((draw: Draw) => string | number)>> = {
  'key source': ({ key }) => keyName(key),
  'other-key': ({ key }) => keyName(key ^ 1),
  'destination destkey newkey': ({ key }) => `target:${key}`,
  'field member element item': ({ element }) => elementName(element),
  'other-element': (draw) => elementName(middle(draw) + ((draw.element + 1) % middle(draw))),
  'new-element': ({ fresh }) => elementName(fresh),
  'value message name': ({ request }) => `value:${request}`,
  text: ({ size }) => textOf(10 * size.elements),
  document: ({ size }) => documentWith(size.elements),
  'offset index': ({ element }) => element,
  score: ({ fresh }) => scoreOf(fresh % 1009),
  longitude: ({ fresh }) => placeOf(fresh)[0]!,
  latitude: ({ fresh }) => placeOf(fresh)[1]!,
  id: ({ element }) => `${element + 1}-1`,
  'count numfields numids': ({ size }) => size.repeats,
  capacity: ({ size }) => size.elements,
  'middle-rank': middle,
  'middle-score': (draw) => scoreOf(1.5 * middle(draw) | 0),
  'middle-name': (draw) => `[${elementName(1.5 * middle(draw) | 0)}`,
  'last-reply token': ({ lastReply }) => lastReply,
  channel: ({ key }) => `channel:${key}`,
  query: ({ element }) => `@kind:{kind${element % 10}} @price:[${element} ${element + 99}]`,
  'start cursor': '0',
  'end stop': '-1',
  min: '-inf',
  max: '+inf',
  'increment decrement timeout': '1',
  'seconds milliseconds': '1000000',
  'unix-seconds': '4000000000',
  'unix-milliseconds': '4000000000000',
  numkeys: `${KEY_REPEATS}`,
  group: 'workers',
  consumer: 'worker',
  prefix: 'target:',
  'search-index': 'goods',
  attribute: 'kind',
  script: SCRIPT,
  sha1: SCRIPT_SHA1,
  function: 'reader',
};

const BY_NAME = new Map(
  Object.entries(WORDS).flatMap(([names, word]) =>
    names.split(' ').map((it) => [it, word] as const),
  ),
);

function wordOf(text: string, draw: Draw): string {
  if (!/^[a-z][a-z\d-]*$/.test(text) || /^u\d+$/.test(text)) return text;
  const word = BY_NAME.get(text);
  if (word === undefined) throw new Error(`bench/commands/requests.ts has no word for "${text}"`);
  return typeof word === 'string' ? word : `${word(draw)}`;
}

const keysPerRequest = ({ template }: Load): number =>
  template.includes('(key') ? KEY_REPEATS : 1;

/** The number of different requests. A load with `visitsMax` needs new data after them. */
export const cycleOf = (load: Load, { keys }: Size): number =>
  (keys * Math.min(load.visitsMax, VISITS_OF_CYCLE)) / keysPerRequest(load);

/** Returns the commands of one request. */
export function requestOf(load: Load, size: Size, request: number, lastReply: string): Words[] {
  const first = request * keysPerRequest(load);
  const [key, visit, shared] = [
    first % size.keys,
    Math.floor(first / size.keys),
    size.elements / 2,
  ];
  const drawOf = (repeat: number, isKey: boolean): Draw => {
    const place = visit * size.repeats + (isKey ? 0 : repeat);
    const element = shared + ((key + STRIDE * place) % shared);
    const fresh = 2 * size.elements + request * size.repeats + repeat;
    return {
      size,
      request,
      key: size.firstKey + key + (isKey ? repeat : 0),
      element,
      fresh,
      lastReply,
    };
  };
  return load.template.split(' ; ').map((command) =>
    command.match(/\(.*?\)|\S+/g)!.flatMap((part) => {
      if (!part.startsWith('(')) return wordOf(part, drawOf(0, false));
      const isKey = part.startsWith('(key');
      const texts = part.slice(1, -1).split(' ');
      const count = isKey ? KEY_REPEATS : size.repeats;
      return times(count, (n) => texts.map((text) => wordOf(text, drawOf(n, isKey)))).flat();
    }),
  );
}
