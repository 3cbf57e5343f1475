/**
 * Compiles an expression of APPLY or FILTER to a function of a row, by recursive descent.
 *
 * From the weakest operators to the strongest: `||`, `&&`, comparisons, `+ -`, `* / %`, the signs `! -`,
 * and `^`, which alone groups to the right. A chain of one level is a loop and not a tree. So its
 * length does not count as depth, and a semantic router can list a thousand routes.
 */
import { power } from '../../../../base/logarithm.ts';
import { WORK } from '../../../budget/budget.ts';
import { refuse } from '../../../budget/refusal.ts';
import { latin1 } from '../../../commands/arguments.ts';
import { FUNCTIONS } from './functions.ts';
import { type AggregateMeter, EXPRESSION_DEPTH_MAX, shown } from './limits.ts';
import { type Columns, type Row, valueIn } from './rows.ts';
import {
  ADDITION,
  calculate,
  compareValues,
  exactOf,
  isNumber,
  isTrue,
  lowerAscii,
  type Operation,
  parseExact,
  textOf,
  type Value,
} from './values.ts';

export type Expression = (row: Row) => Value;

/** What the names in an expression refer to. */
export interface Scope {
  readonly columns: Columns;
  readonly parameters: ReadonlyMap<string, Uint8Array>;
  readonly meter: AggregateMeter;
}

/** It gets the right operand as a function, so that `&&` and `||` can skip it. */
type Operator = (left: Value, right: Expression, row: Row, meter: AggregateMeter) => Value;

const arithmetic =
  (...operation: Operation): Operator =>
  (left, right, row, meter) => {
    const one = exactOf(left, meter);
    const other = exactOf(right(row), meter);
    return one === null || other === null ? null : calculate(operation, one, other, meter);
  };

/** NaN: they have no order. A text is compared with a number as a number, if it spells one. */
function orderOf(left: Value, right: Value, meter: AggregateMeter): number {
  if (left === null || right === null) return left === right ? 0 : Number.NaN;
  if (typeof left === 'string' && typeof right === 'string') {
    meter.work(Math.min(left.length, right.length));
  } else if (isNumber(left) || isNumber(right)) {
    const [one, other] = [exactOf(left, meter), exactOf(right, meter)];
    if (one !== null && other !== null)
      return one < other ? -1 : one > other ? 1 : one >= other ? 0 : Number.NaN;
    return compareValues(textOf(left, meter), textOf(right, meter), meter);
  }
  return compareValues(left, right, meter);
}

const comparison =
  (holds: (order: number) => boolean): Operator =>
  (left, right, row, meter) =>
    Number(holds(orderOf(left, right(row), meter)));

const RAISE = arithmetic(power, (left, right) =>
  right >= 0n && right <= 64n ? left ** right : null,
);

/** By level. An operator comes before any that is a prefix of it. */
const LEVELS: readonly (readonly (readonly [string, Operator])[])[] = [
  [['||', (left, right, row) => Number(isTrue(left) || isTrue(right(row)))]],
  [['&&', (left, right, row) => Number(isTrue(left) && isTrue(right(row)))]],
  [
    ['==', comparison((order) => order === 0)],
    ['!=', comparison((order) => order !== 0)],
    ['<=', comparison((order) => order <= 0)],
    ['>=', comparison((order) => order >= 0)],
    ['<', comparison((order) => order < 0)],
    ['>', comparison((order) => order > 0)],
  ],
  [
    ['+', arithmetic(...ADDITION)],
    [
      '-',
      arithmetic(
        (left, right) => left - right,
        (left, right) => left - right,
      ),
    ],
  ],
  [
    [
      '*',
      arithmetic(
        (left, right) => left * right,
        (left, right) => left * right,
      ),
    ],
    [
      '/',
      arithmetic(
        (left, right) => left / right,
        (left, right) => (right !== 0n && left % right === 0n ? left / right : null),
      ),
    ],
    [
      '%',
      arithmetic(
        (left, right) => left % right,
        (left, right) => (right === 0n ? null : left % right),
      ),
    ],
  ],
];

// None of these patterns can match the same text in two ways, so none backtracks.
const BLANKS = /[ \t\r\n]*/y;
const NUMBER = /(\d+(\.\d*)?|\.\d+)([eE][+-]?\d+)?/y;
const NAME_CHARACTER = /[\w\x80-\xff]/;
const PUNCTUATION = /[ -/:-@[-`{-~]/;
const CONSTANTS: ReadonlyMap<string, Value> = new Map([
  ['null', null],
  ['inf', Number.POSITIVE_INFINITY],
]);
/** The work of one operator or operand. */
const NODE_WORK = 8 * WORK.STEP;
const CALL_WORK = WORK.KEY / 2;

const constant =
  (value: Value): Expression =>
  () =>
    value;

class Parser {
  #at = 0;
  #depth = 0;
  /** What one evaluation counts, without its work on texts. */
  #work = 0;
  readonly #text: string;
  readonly #scope: Scope;

  constructor(text: string, scope: Scope) {
    this.#text = text;
    this.#scope = scope;
  }

  parse(): Expression {
    const expression = this.#chain(0);
    if (this.#next() !== undefined) this.#fail();
    const work = this.#work;
    const { meter } = this.#scope;
    return (row) => {
      meter.spend(work);
      return expression(row);
    };
  }

  #chain(level: number): Expression {
    if (level === LEVELS.length) return this.#signed();
    const first = this.#chain(level + 1);
    const rest: (readonly [Operator, Expression])[] = [];
    for (;;) {
      const operator = LEVELS[level]!.find(([sign]) => this.#take(sign))?.[1];
      if (operator === undefined) break;
      rest.push([operator, this.#chain(level + 1)]);
    }
    if (rest.length === 0) return first;
    const { meter } = this.#scope;
    return (row) => {
      let value = first(row);
      for (const [operator, right] of rest) value = operator(value, right, row, meter);
      return value;
    };
  }

  /** Every recursion passes here, so this is where the depth is counted. */
  #signed(): Expression {
    if (++this.#depth > EXPRESSION_DEPTH_MAX) {
      refuse(`ERR the expression is nested more than ${EXPRESSION_DEPTH_MAX} deep`);
    }
    this.#work += 2 * NODE_WORK;
    const expression = this.#take('!') ? this.#negated() : this.#raised();
    this.#depth--;
    return expression;
  }

  #negated(): Expression {
    const operand = this.#signed();
    return (row) => Number(!isTrue(operand(row)));
  }

  #raised(): Expression {
    const { meter } = this.#scope;
    const sign = this.#take('-') ? -1 : this.#take('+') ? 1 : 0;
    if (sign !== 0) {
      const operand = this.#signed();
      return (row) => {
        const number = exactOf(operand(row), meter);
        return number === null || sign > 0 ? number : -number;
      };
    }
    const base = this.#operand();
    if (!this.#take('^')) return base;
    const exponent = this.#signed();
    this.#work += CALL_WORK;
    return (row) => RAISE(base(row), exponent, row, meter);
  }

  #operand(): Expression {
    const first = this.#next();
    if (first === '"' || first === "'") return constant(this.#quoted(first));
    if (this.#take('(')) {
      const inner = this.#chain(0);
      return this.#take(')') ? inner : this.#fail();
    }
    if (this.#take('@')) {
      const column = this.#scope.columns.use(this.#name());
      return (row) => valueIn(row, column);
    }
    if (this.#take('$')) {
      const name = this.#name();
      const value =
        this.#scope.parameters.get(name) ?? refuse(`ERR No such parameter ${shown(name)}`);
      this.#scope.meter.work(2 * value.length);
      return constant(latin1(value));
    }
    const digits = this.#match(NUMBER);
    if (digits !== '') return constant(parseExact(digits, this.#scope.meter) ?? this.#fail());
    const name = lowerAscii(this.#name());
    if (this.#take('(')) return this.#call(name);
    if (CONSTANTS.has(name)) return constant(CONSTANTS.get(name)!);
    return refuse(`ERR Unknown symbol ${shown(name)}. The name of a property starts with @`);
  }

  #call(name: string): Expression {
    const [least, most, compute] =
      FUNCTIONS.get(name) ?? refuse(`ERR Unknown or unsupported function name ${shown(name)}`);
    const operands: Expression[] = [];
    while (!this.#take(')')) {
      if (operands.length > 0 && !this.#take(',')) this.#fail();
      operands.push(this.#chain(0));
    }
    if (operands.length < least || operands.length > most) {
      const wanted = least === most ? least : `${least} to ${most}`;
      refuse(`ERR Function ${shown(name)} expects ${wanted} arguments, but got ${operands.length}`);
    }
    this.#work += CALL_WORK;
    const { meter } = this.#scope;
    return (row) =>
      compute(
        operands.map((operand) => operand(row)),
        meter,
      );
  }

  /** A backslash before punctuation stands for that character. Any other stays as it is. */
  #character(): string {
    const isEscape = this.#text[this.#at] === '\\';
    if (isEscape && PUNCTUATION.test(this.#text[this.#at + 1] ?? '')) this.#at++;
    return this.#text[this.#at++] ?? this.#fail();
  }

  #quoted(quote: string): string {
    let text = '';
    for (this.#at++; this.#text[this.#at] !== quote;) text += this.#character();
    this.#at++;
    return text;
  }

  #name(): string {
    let name = '';
    while (this.#text[this.#at] === '\\' || NAME_CHARACTER.test(this.#text[this.#at] ?? '')) {
      name += this.#character();
    }
    return name === '' ? this.#fail() : name;
  }

  #match(pattern: RegExp): string {
    pattern.lastIndex = this.#at;
    const text = pattern.exec(this.#text)?.[0] ?? '';
    this.#at += text.length;
    return text;
  }

  /** Skips blanks, and returns the next character. */
  #next(): string | undefined {
    if (this.#text.charCodeAt(this.#at) <= 0x20) this.#match(BLANKS);
    return this.#text[this.#at];
  }

  #take(sign: string): boolean {
    const isNext = this.#next() === sign[0] && this.#text.startsWith(sign, this.#at);
    if (isNext) this.#at += sign.length;
    return isNext;
  }

  #fail(): never {
    const at = Math.min(this.#at, this.#text.length);
    return refuse(`ERR Syntax error at offset ${at} of the expression ${shown(this.#text)}`);
  }
}

export function compileExpression(text: string, scope: Scope): Expression {
  scope.meter.spend(WORK.CELL * text.length);
  return new Parser(text, scope).parse();
}
