/**
 * Redis' JSON commands (ADR 0118). A key stores its document as compact text.
 *
 *   a client's text ─ compactor, parse ─► compact text ─ tree ─► nodes ─ path, select ─► matches
 *                                              ▲                                            │
 *                                              └────────────────── edits ◄──────────────────┘
 */
import { SINCE } from '../../capabilities.ts';
import { emits, NO_EVENTS } from '../../commands/events.ts';
import {
  commands,
  FREES,
  GROWS,
  type KeyWords,
  ONE_KEY,
  READS,
  type Traits,
} from '../../commands/row.ts';
import { arrappend, arrindex, arrinsert, arrlen, arrpop, arrtrim } from './arrays.ts';
import { debugMemory, objkeys, objlen, resp, type } from './inspecting.ts';
import { power, product, sum } from './numbers.ts';
import { endsWithRoot, get, getsRoot, mget } from './reading.ts';
import { calculate, strappend, strlen, toggle } from './scalars.ts';
import { clear, del, merge, mset, set } from './setting.ts';

const KEYS_THEN_PATH: KeyWords = [1, -2, 1];
const TRIPLES: KeyWords = [1, -1, 3];
const SECOND_WORD: KeyWords = [2, 2, 1];

/** Redis' class of events for modules is `d`. */
const event = (name: string): Partial<Traits> => ({ events: emits('d', `json.${name}`) });

// biome-ignore format: a table
export const JSON_COMMANDS = commands('json', SINCE.json, [
  ['JSON.SET key path json [NX | XX]', -4, GROWS, ONE_KEY, set,
    'Sets a JSON document, or the values at a path', event('set')],
  ['JSON.MSET key path json [key path json ...]', -4, GROWS, TRIPLES, mset,
    'Sets values in several JSON documents at once', { events: NO_EVENTS, effect: 'sets-paths' }],
  ['JSON.MERGE key path json', 4, GROWS, ONE_KEY, merge,
    'Merges a patch into the values at a path, as in RFC 7396', event('merge')],
  ['JSON.GET key [INDENT indent] [NEWLINE newline] [SPACE space] [path ...]', -2, READS, ONE_KEY, get,
    'Returns a JSON document, or the values at some paths', { streams: getsRoot }],
  ['JSON.MGET key [key ...] path', -3, READS, KEYS_THEN_PATH, mget,
    'Returns the values at a path of several JSON documents', { streams: endsWithRoot, split: 'by-key', merge: 'in-key-order' }],
  ['JSON.DEL key [path]', -2, FREES, ONE_KEY, del, 'Deletes a JSON document, or the values at a path', event('del')],
  ['JSON.FORGET key [path]', -2, FREES, ONE_KEY, del, 'The same as JSON.DEL', event('del')],
  ['JSON.CLEAR key [path]', -2, FREES, ONE_KEY, clear, 'Empties arrays and objects, and sets numbers to 0', event('clear')],
  ['JSON.TYPE key [path]', -2, READS, ONE_KEY, type, 'Names the kinds of the values at a path'],
  ['JSON.RESP key [path]', -2, READS, ONE_KEY, resp, 'Returns the values at a path as nested replies'],
  ['JSON.DEBUG|MEMORY key [path]', -3, READS, SECOND_WORD, debugMemory, 'Returns the sizes of the values at a path'],
  ['JSON.NUMINCRBY key path increment', 4, GROWS, ONE_KEY, calculate(sum), 'Adds to the numbers at a path', event('numincrby')],
  ['JSON.NUMMULTBY key path factor', 4, GROWS, ONE_KEY, calculate(product), 'Multiplies the numbers at a path', event('nummultby')],
  ['JSON.NUMPOWBY key path exponent', 4, GROWS, ONE_KEY, calculate(power),
    'Raises the numbers at a path to a whole power', event('numpowby')],
  ['JSON.TOGGLE key [path]', -2, GROWS, ONE_KEY, toggle, 'Inverts the booleans at a path', event('toggle')],
  ['JSON.STRAPPEND key [path] json', -3, GROWS, ONE_KEY, strappend, 'Appends to the strings at a path', event('strappend')],
  ['JSON.STRLEN key [path]', -2, READS, ONE_KEY, strlen, 'Returns the lengths of the strings at a path'],
  ['JSON.OBJKEYS key [path]', -2, READS, ONE_KEY, objkeys, 'Returns the names in the objects at a path'],
  ['JSON.OBJLEN key [path]', -2, READS, ONE_KEY, objlen, 'Counts the members of the objects at a path'],
  ['JSON.ARRAPPEND key path json [json ...]', -4, GROWS, ONE_KEY, arrappend,
    'Appends elements to the arrays at a path', event('arrappend')],
  ['JSON.ARRINSERT key path index json [json ...]', -5, GROWS, ONE_KEY, arrinsert,
    'Inserts elements into the arrays at a path', event('arrinsert')],
  ['JSON.ARRINDEX key path json [start [stop]]', -4, READS, ONE_KEY, arrindex, 'Finds a value in the arrays at a path'],
  ['JSON.ARRLEN key [path]', -2, READS, ONE_KEY, arrlen, 'Counts the elements of the arrays at a path'],
  ['JSON.ARRPOP key [path [index]]', -2, FREES, ONE_KEY, arrpop,
    'Removes and returns an element of the arrays at a path', event('arrpop')],
  ['JSON.ARRTRIM key path start stop', 5, FREES, ONE_KEY, arrtrim, 'Keeps only a range of the arrays at a path', event('arrtrim')],
], { cost: 'documents' });
