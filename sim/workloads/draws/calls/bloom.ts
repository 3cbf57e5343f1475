/** Bloom filters. They are not among TYPE_CALLS, because tests also draw those at older feature levels. */
import { chunkOf } from '../../../check/reference/words/bloom.ts';
import type { TypeCalls } from './index.ts';

const SHAPE = { rate: 0.25, capacity: 2, expansion: 2 };
const BLOCKS = new Map([0, 2 ** 32].map((place) => [place, new Set([0, 9, 1_855])]));

export const BLOOM_CALLS: TypeCalls = {
  letter: 'b',
  templates: [
    'BF.RESERVE key:b bloom-rate bloom-capacity bloom-growth',
    'BF.ADD key:b serial',
    'BF.ADD key:b value',
    'BF.MADD key:b many*serial',
    'BF.MADD key:b many*serial',
    'BF.INSERT key:b bloom-option bloom-option bloom-growth ITEMS many*serial',
    'BF.EXISTS key:b serial',
    'BF.MEXISTS key:b many*serial',
    'BF.CARD key:b',
    'BF.INFO key:b bloom-figure',
    'BF.DEBUG key:b',
    'BF.SCANDUMP key:b bloom-iterator',
    'BF.LOADCHUNK key:b bloom-iterator bloom-chunk',
    'DEL key:b',
    'PEXPIRE key:b ms',
    'COPY key:b key:b REPLACE',
    'RENAME key:b key:b',
    'MOVE key:b database',
    'DUMP key:b',
    'TYPE key:b',
    'OBJECT ENCODING key:b',
  ],
  choices: {
    // At the highest rate, false positives are common. The lowest needs three blocks for an item.
    'bloom-rate': ['0.9', '0.25', '0.01', '0.01', '0.00001', '1e-9', '0', '1', '?'],
    'bloom-capacity': ['1', '2', '2', '30', '5000', '100000', '0', '?'],
    'bloom-growth': [
      ...['', '', '', 'NONSCALING', 'EXPANSION 1', 'Expansion 3', 'EXPANSION 0'],
      ...['EXPANSION 2 NONSCALING', 'EXPANSION -1', 'EXPANSION'],
    ],
    'bloom-option': ['', 'CAPACITY bloom-capacity', 'ERROR bloom-rate', 'NOCREATE'],
    'bloom-figure': ['', '', 'CAPACITY', 'Size', 'FILTERS', 'ITEMS', 'EXPANSION', '?', '? ?'],
    'bloom-iterator': ['0', '1', '1', '2', '4294967297', '-1', '?'],
    'bloom-chunk': [
      chunkOf({ ...SHAPE, count: 0, blocks: BLOCKS }, []),
      chunkOf({ ...SHAPE, count: 3, blocks: BLOCKS }, [...BLOCKS.keys()]),
      'ABF1',
    ],
  },
};
