/**
 * The options of a vector attribute in FT.CREATE and FT.ALTER.
 *
 *   VECTOR FLAT|HNSW count TYPE type DIM dimensions DISTANCE_METRIC metric [name value …]
 *
 * Every search is exact (ADR 0121). So the options that tune HNSW are only checked and reported.
 */
import { parseDouble } from '../../../../base/double.ts';
import type { Arguments } from '../../../commands/arguments.ts';
import { DIMENSIONS_MAX, ELEMENT_TYPES, METRICS, type VectorSpace } from './elements.ts';

export interface VectorOptions extends VectorSpace {
  readonly algorithm: Algorithm;
  readonly m: number;
  readonly efConstruction: number;
  readonly efRuntime: number;
  readonly epsilon: number;
}

const ALGORITHMS = ['FLAT', 'HNSW'] as const;
type Algorithm = (typeof ALGORITHMS)[number];

const HNSW_DEFAULTS = { m: 16, efConstruction: 200, efRuntime: 10, epsilon: 0.01 };

const MANDATORY = ['TYPE', 'DIM', 'DISTANCE_METRIC'] as const;
/** INITIAL_CAP and BLOCK_SIZE tell Redis how to allocate. Here memory grows with the vectors. */
const OF_FLAT = [...MANDATORY, 'INITIAL_CAP', 'BLOCK_SIZE'] as const;
const OF_HNSW = [...OF_FLAT, 'M', 'EF_CONSTRUCTION', 'EF_RUNTIME', 'EPSILON'] as const;
type Option = (typeof OF_HNSW)[number];

const NO_VAMANA =
  'The vector algorithm SVS-VAMANA is not supported. Use FLAT or HNSW, which give exact results.';

/** `word` follows VECTOR. Returns the options and the word after them, or the text of an error. */
export function readVectorOptions(
  args: Arguments,
  word: number,
): { readonly options: VectorOptions; readonly next: number } | string {
  if (args.is(word, 'SVS-VAMANA')) return NO_VAMANA;
  const algorithm = args.oneOf(word, ALGORITHMS);
  if (algorithm === null) return badArguments('algorithm', 'use FLAT or HNSW');
  const count = word + 1 < args.count ? args.integer(word + 1) : null;
  if (count === null || count < 0 || count % 2 !== 0) {
    return badArguments(
      'number of parameters',
      'it must be even, because each has a name and a value',
    );
  }
  const next = word + 2 + count;
  if (next > args.count) return `Expected ${count} parameters but got ${args.count - word - 2}`;
  const valueWords = new Map<Option, number>();
  for (let at = word + 2; at < next; at += 2) {
    const option = args.oneOf<Option>(at, algorithm === 'FLAT' ? OF_FLAT : OF_HNSW);
    if (option === null) return `Bad arguments for algorithm ${algorithm}: ${args.quoted(at)}`;
    const fault = faultOf(option, args, at + 1);
    if (fault !== null) return badArguments(`${algorithm} index \`${option}\``, fault);
    valueWords.set(option, at + 1);
  }
  const missing = MANDATORY.find((option) => !valueWords.has(option));
  if (missing === undefined) return { options: optionsOf(algorithm, args, valueWords), next };
  return `Missing mandatory parameter: cannot create ${algorithm} index without specifying ${missing} argument`;
}

const badArguments = (subject: string, fault: string): string =>
  `Bad arguments for vector similarity ${subject}: ${fault}`;

const numberAt = (args: Arguments, word: number): number =>
  parseDouble(args.source, args.at[word]!, args.at[word]! + args.bytes[word]!, 'refuse');

function faultOf(option: Option, args: Arguments, word: number): string | null {
  if (option === 'TYPE' || option === 'DISTANCE_METRIC') {
    const names: readonly string[] = option === 'TYPE' ? ELEMENT_TYPES : METRICS;
    return args.oneOf(word, names) === null ? `use one of ${names.join(', ')}` : null;
  }
  if (option === 'EPSILON') {
    const epsilon = numberAt(args, word);
    return epsilon > 0 && Number.isFinite(epsilon) ? null : 'it must be a positive number';
  }
  const value = args.integer(word) ?? -1;
  if (option === 'DIM' && value > DIMENSIONS_MAX) return `the limit is ${DIMENSIONS_MAX}`;
  return value >= (option === 'INITIAL_CAP' ? 0 : 1) ? null : 'it must be a positive integer';
}

function optionsOf(
  algorithm: Algorithm,
  args: Arguments,
  valueWords: ReadonlyMap<Option, number>,
): VectorOptions {
  const numberOf = (option: Option, otherwise: number): number =>
    valueWords.has(option) ? numberAt(args, valueWords.get(option)!) : otherwise;
  return {
    algorithm,
    type: args.oneOf(valueWords.get('TYPE')!, ELEMENT_TYPES)!,
    dimensions: numberOf('DIM', 0),
    metric: args.oneOf(valueWords.get('DISTANCE_METRIC')!, METRICS)!,
    m: numberOf('M', HNSW_DEFAULTS.m),
    efConstruction: numberOf('EF_CONSTRUCTION', HNSW_DEFAULTS.efConstruction),
    efRuntime: numberOf('EF_RUNTIME', HNSW_DEFAULTS.efRuntime),
    epsilon: numberOf('EPSILON', HNSW_DEFAULTS.epsilon),
  };
}

/** What FT.INFO reports of the attribute after its type. */
export function vectorInfo(options: VectorOptions): [name: string, value: string | number][] {
  const info: [string, string | number][] = [
    ['algorithm', options.algorithm],
    ['data_type', options.type],
    ['dim', options.dimensions],
    ['distance_metric', options.metric],
  ];
  if (options.algorithm === 'HNSW') {
    info.push(['M', options.m], ['ef_construction', options.efConstruction]);
  }
  return info;
}
