/** The commands of Bloom filters. layers.ts explains how a filter grows, and filter.ts how it is stored. */
import { SINCE } from '../../capabilities.ts';
import { emits } from '../../commands/events.ts';
import { BLIND, commands, GROWS, ONE_KEY, portion, READS, SHALLOW } from '../../commands/row.ts';
import { CHUNK_BLOCKS_MAX } from './chunks.ts';
import { addMany, addOne, existsMany, existsOne, insert, reserve } from './items.ts';
import { card, debug, info, load, scanDump } from './whole.ts';

const FILLS = GROWS | SHALLOW | BLIND;
const FAST = { isFast: true };
const INSERTING = { ...FAST, keyFlags: 'RW insert' };
const ADDING = { ...INSERTING, events: emits('d', 'bf.add') };
const ONE_CHUNK = { portion: portion((_, count) => Math.min(count, CHUNK_BLOCKS_MAX)) };
const OPTIONS =
  '[CAPACITY capacity] [ERROR error-rate] [EXPANSION expansion] [NOCREATE] [NONSCALING]';

// biome-ignore format: a table
export const BLOOM_COMMANDS = commands('bloom', SINCE.bloomFilters, [
  ['BF.RESERVE key error-rate capacity [EXPANSION expansion | NONSCALING]', -4, FILLS, ONE_KEY, reserve,
    'Creates an empty Bloom filter', { ...INSERTING, events: emits('d', 'bf.reserve') }],
  ['BF.ADD key item', 3, FILLS, ONE_KEY, addOne, 'Adds an item to a Bloom filter, and tells whether it is new', ADDING],
  ['BF.MADD key item [item ...]', -3, FILLS, ONE_KEY, addMany,
    'Adds items to a Bloom filter, and tells which are new', ADDING],
  [`BF.INSERT key ${OPTIONS} ITEMS item [item ...]`, -4, FILLS, ONE_KEY, insert,
    'The same as BF.MADD, with options for a filter that it creates', ADDING],
  ['BF.EXISTS key item', 3, READS | SHALLOW, ONE_KEY, existsOne, 'Tells whether a Bloom filter may have an item', FAST],
  ['BF.MEXISTS key item [item ...]', -3, READS | SHALLOW, ONE_KEY, existsMany,
    'Tells which of the given items a Bloom filter may have', FAST],
  ['BF.CARD key', 2, READS | SHALLOW, ONE_KEY, card, 'Counts the items that were new to a Bloom filter', FAST],
  ['BF.INFO key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]', -2, READS | SHALLOW, ONE_KEY, info,
    'Returns the capacity, size and counts of a Bloom filter', FAST],
  ['BF.DEBUG key', 2, READS | SHALLOW, ONE_KEY, debug, 'Describes each sub-filter of a Bloom filter', FAST],
  ['BF.SCANDUMP key iterator', 3, READS, ONE_KEY, scanDump,
    'Returns the next chunk of a Bloom filter, in a format that Redis cannot load', ONE_CHUNK],
  ['BF.LOADCHUNK key iterator chunk', 4, FILLS, ONE_KEY, load,
    'Loads a chunk that BF.SCANDUMP has returned', { events: emits('d', 'bf.loadchunk') }],
], { cost: 'cells' });
