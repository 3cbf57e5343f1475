import { expect, test } from 'vitest';
import { Arguments, latin1Bytes } from '../../../commands/arguments.ts';
import { readVectorOptions, type VectorOptions, vectorInfo } from './attribute.ts';

const read = (text: string) => readVectorOptions(Arguments.of(text.split(' ').map(latin1Bytes)), 0);
const optionsOf = (text: string) => (read(text) as { options: VectorOptions }).options;

const USUAL = 'TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2';

test('options come in any order and case, and the schema goes on after them', () => {
  const text = 'flat 8 dim 3 initial_cap 0 distance_metric cosine type bfloat16 title TEXT';
  expect(read(text)).toMatchObject({
    options: { algorithm: 'FLAT', type: 'BFLOAT16', dimensions: 3, metric: 'COSINE' },
    next: 10,
  });
});

test('the words of options give the same options again', () => {
  for (const text of [`FLAT 6 ${USUAL}`, `HNSW 12 ${USUAL} M 4 EF_RUNTIME 7 EPSILON 1e-9`]) {
    expect(optionsOf(vectorOptionWords(optionsOf(text)).join(' '))).toEqual(optionsOf(text));
  }
});

test('FT.INFO reports the options of HNSW with their defaults', () => {
  expect(
    vectorInfo(optionsOf(`HNSW 8 ${USUAL} M 4`))
      .flat()
      .join(' '),
  ).toBe('algorithm HNSW data_type FLOAT32 dim 2 distance_metric L2 M 4 ef_construction 200');
});

test.each([
  [`SVS-VAMANA 6 ${USUAL}`, 'SVS-VAMANA is not supported'],
  [`IVF 6 ${USUAL}`, 'use FLAT or HNSW'],
  ['FLAT', 'must be even'],
  [`FLAT 5 ${USUAL}`, 'must be even'],
  [`FLAT 8 ${USUAL}`, 'Expected 8 parameters but got 6'],
  [`FLAT 4 ${USUAL}`, 'without specifying DISTANCE_METRIC'],
  [`FLAT 8 ${USUAL} M 4`, 'Bad arguments for algorithm FLAT: M'],
  [`FLAT 8 ${USUAL} TYPE INT32`, 'use one of FLOAT32, FLOAT64'],
  [`FLAT 8 ${USUAL} DIM 0`, '`DIM`: it must be a positive integer'],
  [`FLAT 8 ${USUAL} DIM 32769`, 'the limit is 32768'],
  [`HNSW 8 ${USUAL} EPSILON x`, 'it must be a positive number'],
])('%s is refused', (text, error) => {
  expect(read(text)).toContain(error);
});

/** The words after VECTOR that give these options. */
function vectorOptionWords(options: VectorOptions): string[] {
  const { algorithm, type, dimensions, metric, m, efConstruction, efRuntime, epsilon } = options;
  const pairs = ['TYPE', type, 'DIM', dimensions, 'DISTANCE_METRIC', metric];
  if (algorithm === 'HNSW') {
    pairs.push('M', m, 'EF_CONSTRUCTION', efConstruction, 'EF_RUNTIME', efRuntime);
    pairs.push('EPSILON', epsilon);
  }
  return [algorithm, pairs.length, ...pairs].map(String);
}
