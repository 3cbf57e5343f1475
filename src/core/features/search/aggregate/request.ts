/** Reads the words of FT.AGGREGATE. Steps keep their order, and the other options may stand anywhere. */

import { refusalOf, refuse } from '../../../budget/refusal.ts';
import { FEATURE_LEVEL_MAX } from '../../../capabilities.ts';
import type { Arguments } from '../../../commands/arguments.ts';
import type { CursorOptions } from '../../../commands/row.ts';
import { OptionReader, QueryOptions, takeQueryOption } from '../query/options.ts';
import {
  EXPRESSION_BYTES_MAX,
  NAME_BYTES_MAX,
  NAMES_MAX,
  STEPS_MAX,
  shown,
  WORDS_MAX,
} from './limits.ts';
import { lowerAscii, parseNumber } from './values.ts';

export interface Reduce {
  readonly name: string;
  readonly words: readonly string[];
  readonly alias: string;
}

export interface GroupBy {
  readonly kind: 'group';
  readonly properties: readonly string[];
  readonly reducers: readonly Reduce[];
}

export type Step =
  /** Null stands for `LOAD *`. */
  | { readonly kind: 'load'; readonly fields: readonly { name: string; alias: string }[] | null }
  | GroupBy
  | { readonly kind: 'apply'; readonly expression: string; readonly alias: string }
  | { readonly kind: 'filter'; readonly expression: string }
  | {
      readonly kind: 'sort';
      readonly by: readonly { name: string; isDescending: boolean }[];
      readonly max: number;
    }
  | { readonly kind: 'limit'; readonly offset: number; readonly count: number };

const DEFAULT_CURSOR: CursorOptions = { count: 1000, idleMs: 300_000 };
const UNSUPPORTED = ['WITHSCHEMA', 'FORMAT', 'HIGHLIGHT', 'SUMMARIZE', 'EXPANDER'] as const;

/** The `@` before the name of a property is optional, except in an expression. */
export const propertyName = (word: string): string => (word[0] === '@' ? word.slice(1) : word);

/** Its constructor may refuse. */
export class AggregateRequest {
  readonly steps: Step[] = [];
  addsScores = false;
  cursor: CursorOptions | null = null;
  readonly #reader: OptionReader;
  readonly #command: string;
  #stepCount = 0;
  #nameCount = 0;
  #expressionBytes = 0;

  constructor(reader: OptionReader, query: QueryOptions, command = 'FT.AGGREGATE') {
    if (reader.args.count > WORDS_MAX) refuse(`ERR ${command} takes at most ${WORDS_MAX} words`);
    this.#command = command;
    this.#reader = reader;
    while (reader.hasMore) {
      if (takeQueryOption(reader, query) || this.#takeOption()) continue;
      this.steps.push(this.#step());
      this.#countStep();
    }
  }

  #takeOption(): boolean {
    const reader = this.#reader;
    // The order of the combined scores costs nothing, so NOSORT keeps it.
    if (this.#command === 'FT.HYBRID' && reader.take('NOSORT')) return true;
    if (reader.take('ADDSCORES')) this.addsScores = true;
    else if (reader.take('WITHCURSOR')) this.cursor = this.#cursor();
    // The count is always exact.
    else return reader.take('WITHCOUNT') || reader.take('WITHOUTCOUNT');
    return true;
  }

  #cursor(): CursorOptions {
    const reader = this.#reader;
    let { count, idleMs } = DEFAULT_CURSOR;
    for (;;) {
      if (reader.take('COUNT')) count = reader.integer(1);
      else if (reader.take('MAXIDLE')) {
        // redis-py sends a fraction when it was given one.
        const ms = parseNumber(reader.name(NAME_BYTES_MAX)) ?? 0;
        if (ms < 1) reader.fail('Value is outside acceptable bounds');
        idleMs = Math.min(ms, DEFAULT_CURSOR.idleMs);
      } else return { count, idleMs };
    }
  }

  #step(): Step {
    const reader = this.#reader;
    if (reader.take('LOAD')) return this.#load();
    if (reader.take('GROUPBY')) return this.#groupBy();
    if (reader.take('SORTBY')) return this.#sortBy();
    if (reader.take('FILTER')) return { kind: 'filter', expression: this.#expression() };
    if (reader.take('APPLY')) {
      const expression = this.#expression();
      return { kind: 'apply', expression, alias: this.#alias() ?? expression };
    }
    if (reader.take('LIMIT')) {
      return { kind: 'limit', offset: reader.integer(), count: reader.integer() };
    }
    const option = reader.args.oneOf(reader.word, UNSUPPORTED);
    if (option !== null) refuse(`ERR ${option} is not supported in ${this.#command}`);
    return refuse(
      `ERR Unknown argument ${shown(reader.args.quoted(reader.word))} of ${this.#command}`,
    );
  }

  #load(): Step {
    const reader = this.#reader;
    if (reader.args.is(reader.word, '*')) {
      reader.next();
      return { kind: 'load', fields: null };
    }
    const fields = [];
    const end = reader.listEnd();
    while (reader.word < end) {
      const name = propertyName(this.#name());
      fields.push({ name, alias: (reader.word < end ? this.#alias() : null) ?? name });
    }
    if (reader.word > end) refuse('ERR the count of LOAD must include AS and the name after it');
    return { kind: 'load', fields };
  }

  #groupBy(): GroupBy {
    const properties = this.#list().map(propertyName);
    const reducers: Reduce[] = [];
    while (this.#reader.take('REDUCE')) {
      const name = this.#name();
      const words = this.#list();
      const generated = `__generated_alias${name}${words.map(propertyName).join(',')}`;
      reducers.push({ name, words, alias: this.#alias() ?? lowerAscii(generated) });
      this.#countStep();
    }
    return { kind: 'group', properties, reducers };
  }

  #sortBy(): Step {
    const by: { name: string; isDescending: boolean }[] = [];
    for (const word of this.#list()) {
      const direction = lowerAscii(word);
      const last = direction === 'asc' || direction === 'desc' ? by.at(-1) : undefined;
      if (last === undefined) by.push({ name: propertyName(word), isDescending: false });
      else last.isDescending = direction === 'desc';
    }
    const max = this.#reader.take('MAX') ? this.#reader.integer() : 0;
    return { kind: 'sort', by, max: max || Number.POSITIVE_INFINITY };
  }

  #expression(): string {
    const { args } = this.#reader;
    const word = this.#reader.next();
    this.#expressionBytes += args.bytes[word]!;
    if (this.#expressionBytes > EXPRESSION_BYTES_MAX) {
      refuse(
        `ERR the expressions of FT.AGGREGATE have at most ${EXPRESSION_BYTES_MAX} bytes in all`,
      );
    }
    return args.text(word);
  }

  #list(): string[] {
    const end = this.#reader.listEnd();
    return Array.from({ length: end - this.#reader.word }, () => this.#name());
  }

  #alias(): string | null {
    return this.#reader.take('AS') ? this.#name() : null;
  }

  #name(): string {
    if (++this.#nameCount > NAMES_MAX) refuse(`ERR the steps name at most ${NAMES_MAX} properties`);
    return this.#reader.name(NAME_BYTES_MAX);
  }

  #countStep(): void {
    if (++this.#stepCount > STEPS_MAX) refuse(`ERR FT.AGGREGATE takes at most ${STEPS_MAX} steps`);
  }
}

/** For the client's node. Null: the words ask for no cursor, or the store will refuse them. */
export function cursorOf(args: Arguments): CursorOptions | null {
  let word = Math.min(args.count, WORDS_MAX);
  while (word > 2 && !args.is(word, 'WITHCURSOR')) word--;
  try {
    if (word <= 2) return null;
    return new AggregateRequest(new OptionReader(args, 3), new QueryOptions(FEATURE_LEVEL_MAX))
      .cursor;
  } catch (error) {
    refusalOf(error);
    return null;
  }
}
