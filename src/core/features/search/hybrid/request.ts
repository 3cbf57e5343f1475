/** Reads the words of FT.HYBRID: SEARCH, VSIM and COMBINE in this order, and then those of an aggregation. */
import { refuse } from '../../../budget/refusal.ts';
import type { Arguments } from '../../../commands/arguments.ts';
import { WORDS_MAX } from '../aggregate/limits.ts';
import { AggregateRequest, propertyName, type Step } from '../aggregate/request.ts';
import { RESULTS_MAX, unsupported } from '../query/limits.ts';
import { OptionReader, type QueryOptions, takeQueryOption } from '../query/options.ts';
import { numberOf } from '../query/scanner.ts';

const DEFAULT_LIMIT: Step = { kind: 'limit', offset: 0, count: 10 };
/** The options that tune an approximate search. They cannot change an exact one. */
const HINTS = ['EF_RUNTIME', 'EPSILON', 'SHARD_K_RATIO', 'BATCH_SIZE'];

/** Its constructor may refuse. */
export class HybridRequest {
  /** These three are numbers of words. Null: the vectors have no filter. */
  readonly textWord: number;
  readonly vectorWord: number;
  filterWord: number | null = null;
  readonly field: string;
  count = 10;
  /** Null: it asks for the `count` nearest vectors. */
  radius: number | null = null;
  method: 'RRF' | 'LINEAR' = 'RRF';
  /** So many results of each search are combined. */
  window = 20;
  constant = 60;
  alpha = 0.3;
  beta = 0.7;
  /** The names after YIELD_SCORE_AS. */
  readonly names: { text?: string; vector?: string; combined?: string } = {};
  /** As in Redis, LIMIT applies last, wherever it stands. */
  readonly steps: readonly Step[];
  readonly #reader: OptionReader;

  constructor(args: Arguments, query: QueryOptions) {
    const reader = new OptionReader(args, 2);
    this.#reader = reader;
    if (args.count > WORDS_MAX) refuse(`ERR FT.HYBRID takes at most ${WORDS_MAX} words`);
    query.dialect = 2;
    this.#expect('SEARCH');
    this.textWord = reader.next();
    while (takeQueryOption(reader, query) || this.#takeName('text'));
    this.#expect('VSIM');
    this.field = propertyName(reader.name());
    this.vectorWord = reader.next();
    while (this.#takeVectorOption());
    if (reader.take('COMBINE')) this.#combination();
    const { steps, cursor } = new AggregateRequest(reader, query, 'FT.HYBRID');
    if (cursor !== null) refuse(`${unsupported('WITHCURSOR of FT.HYBRID')}. Use LIMIT.`);
    const limit = steps.findLast(({ kind }) => kind === 'limit') ?? DEFAULT_LIMIT;
    this.steps = [...steps.filter(({ kind }) => kind !== 'limit'), limit];
  }

  #expect(keyword: string): void {
    if (this.#reader.take(keyword)) return;
    refuse('ERR FT.HYBRID takes SEARCH with a query, and then VSIM with a field and a vector');
  }

  #takeName(score: keyof HybridRequest['names']): boolean {
    if (!this.#reader.take('YIELD_SCORE_AS')) return false;
    const name = this.#reader.name();
    if (Object.values(this.names).includes(name)) this.#reader.fail('Two scores have this name');
    this.names[score] = name;
    return true;
  }

  #takeVectorOption(): boolean {
    const reader = this.#reader;
    if (reader.take('KNN')) {
      this.#counted('KNN', 'vector', { K: () => (this.count = this.#size()) });
    } else if (reader.take('RANGE')) {
      this.#counted('RANGE', 'vector', { RADIUS: () => (this.radius = this.#number()) });
      if (this.radius === null) refuse('ERR RANGE of FT.HYBRID needs a RADIUS');
    } else if (this.filterWord === null && reader.take('FILTER')) {
      // Newer clients count the words of the filter and its policy.
      if (reader.args.integer(reader.word) !== null) reader.listEnd();
      this.filterWord = reader.next();
    } else if (reader.take('POLICY')) {
      if (!['ADHOC', 'ADHOC_BF', 'BATCHES'].some((it) => reader.take(it)))
        reader.fail('It takes ADHOC or BATCHES');
    } else return this.#takeHint() || this.#takeName('vector');
    return true;
  }

  #takeHint(): boolean {
    return HINTS.some((it) => this.#reader.take(it)) && this.#number() >= 0;
  }

  #combination(): void {
    const reader = this.#reader;
    if (reader.take('LINEAR')) this.method = 'LINEAR';
    else if (!reader.take('RRF')) reader.fail('It takes RRF or LINEAR');
    const weights = {
      ALPHA: () => (this.alpha = this.#number()),
      BETA: () => (this.beta = this.#number()),
    };
    const options = {
      WINDOW: () => (this.window = this.#size()),
      ...(this.method === 'RRF' ? { CONSTANT: () => (this.constant = this.#number()) } : weights),
    };
    // redis-py sends no count if the method has no options.
    if (reader.hasMore && reader.args.integer(reader.word) !== null)
      this.#counted(this.method, 'combined', options);
    this.#takeName('combined');
  }

  /** Reads a count and that many words, which are options with their values. */
  #counted(
    list: string,
    score: keyof HybridRequest['names'],
    options: Readonly<Record<string, () => unknown>>,
  ): void {
    const reader = this.#reader;
    const end = reader.listEnd();
    while (reader.word < end) {
      const option = Object.keys(options).find((it) => reader.take(it));
      if (option !== undefined) options[option]!();
      else if (!this.#takeName(score) && !(score === 'vector' && this.#takeHint()))
        refuse(`ERR Unknown argument \`${reader.args.quoted(reader.word)}\` in ${list}`);
    }
    if (reader.word > end)
      refuse(`ERR The count of ${list} must include each option and its value`);
  }

  #size(): number {
    const size = this.#reader.integer(1);
    return size <= RESULTS_MAX ? size : this.#reader.fail(`It is at most ${RESULTS_MAX}`);
  }

  #number(): number {
    const number = numberOf(this.#reader.name());
    if (number >= 0 && Number.isFinite(number)) return number;
    return this.#reader.fail('It takes a number that is not negative');
  }
}
