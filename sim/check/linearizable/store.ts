/**
 * The sequential specification of the store's commands on one key.
 *
 * 1. A state is `deadline|value`, with an empty deadline if the key has none. Values are strings.
 *    Encode bytes as either hex or Latin-1, consistently.
 * 2. The caller translates each response to a result: `OK`, `NOT_FOUND`, `refused(current)`,
 *    `replaced(old)`, a decimal, or for `get` the value (`null` if absent).
 * 3. Expiry is an operation, because it depends on log time, which clients cannot see. The caller
 *    adds one `lapse` for each command that may have set a deadline. The lapse starts when log time
 *    may first have reached the deadline. Its outcome is UNKNOWN, unless the caller knows when the
 *    key must be gone. It removes the key if the key still has that deadline.
 * 4. FLUSHALL is a `flush` of each key. TTL and sizes are not modelled: they depend on log time and
 *    the whole table.
 */
import type { Effect, Model, Need, Outcome, State } from './model.ts';

export type Deadline = number | 'keep' | null;

export type StoreCall =
  | { readonly name: 'get' }
  | {
      readonly name: 'put';
      readonly value: string;
      readonly deadline: Deadline;
      readonly condition: 'none' | 'absent' | 'present';
      /** Whether it returns the old value. */
      readonly returnOld: boolean;
    }
  | { readonly name: 'delete' }
  | {
      readonly name: 'swap';
      readonly expected: string | null;
      readonly value: string;
      readonly deadline: Deadline;
    }
  | { readonly name: 'increment'; readonly by: string }
  | { readonly name: 'append'; readonly value: string }
  | { readonly name: 'expire'; readonly deadline: number }
  | { readonly name: 'persist' }
  | { readonly name: 'flush' }
  | { readonly name: 'lapse'; readonly deadline: number };

export const OK = 'ok';
export const NOT_FOUND = 'not-found';
export const NOT_AN_INTEGER = 'not-an-integer';
export const OUT_OF_RANGE = 'out-of-range';
/** The result of a failed condition. It includes the current value. */
export const refused = (current: string | null): string => `refused ${JSON.stringify(current)}`;
export const replaced = (old: string | null): string => `replaced ${JSON.stringify(old)}`;

export const storeModel: Model<StoreCall> = {
  initial: null,
  apply,
  effect,
  visible: valueIn,
  anonymous: (state) => (state === null ? null : present(state, ANONYMOUS, 'keep')),
  before,
  ending: (call) => (call.name === 'append' ? call.value : ''),
  number,
  adds: (call) => {
    if (call.name !== 'increment') return null;
    const amount = number(call.by);
    return amount >= 0 ? amount : null;
  },
  describe,
  show: (text) => JSON.stringify(text),
};

/** Not an integer, and not a value of any history. */
const ANONYMOUS = '\u0000';

const deadlineIn = (state: State): string =>
  state === null ? '' : state.slice(0, state.indexOf('|'));

function valueIn(state: State): string | null {
  return state === null ? null : state.slice(state.indexOf('|') + 1);
}

/** The state after writing `value` in state `old`. */
function present(old: State, value: string, deadline: Deadline): State {
  if (deadline === 'keep') return `${deadlineIn(old)}|${value}`;
  return `${deadline ?? ''}|${value}`;
}

function apply(state: State, call: StoreCall): Outcome {
  const value = valueIn(state);
  switch (call.name) {
    case 'get':
      return { next: state, result: value };
    case 'put':
      return put(state, call);
    case 'swap':
      if (value !== call.expected) return { next: state, result: refused(value) };
      return { next: present(state, call.value, call.deadline), result: OK };
    case 'increment':
      return increment(state, call.by);
    case 'append':
      return { next: present(state, (value ?? '') + call.value, 'keep'), result: OK };
    case 'delete':
      return { next: null, result: value === null ? NOT_FOUND : OK };
    case 'expire':
      return value === null
        ? { next: null, result: NOT_FOUND }
        : { next: present(state, value, call.deadline), result: OK };
    case 'persist':
      return value === null || deadlineIn(state) === ''
        ? { next: state, result: NOT_FOUND }
        : { next: present(state, value, null), result: OK };
    case 'flush':
      return { next: null, result: OK };
    case 'lapse':
      return { next: deadlineIn(state) === String(call.deadline) ? null : state, result: OK };
  }
}

function put(state: State, call: StoreCall & { name: 'put' }): Outcome {
  const value = valueIn(state);
  const { condition } = call;
  if (condition !== 'none' && (condition === 'absent') !== (value === null)) {
    return { next: state, result: refused(value) };
  }
  const next = present(state, call.value, call.deadline);
  return { next, result: call.returnOld ? replaced(value) : OK };
}

const I64_MIN = -(2n ** 63n);
const I64_MAX = 2n ** 63n - 1n;
const INTEGER = /^(0|-?[1-9]\d{0,18})$/;

function increment(state: State, by: string): Outcome {
  const value = valueIn(state) ?? '0';
  if (!INTEGER.test(value)) return { next: state, result: NOT_AN_INTEGER };
  const sum = BigInt(value) + BigInt(by);
  if (sum < I64_MIN || sum > I64_MAX) return { next: state, result: OUT_OF_RANGE };
  return { next: present(state, String(sum), 'keep'), result: String(sum) };
}

function number(value: string | null): number {
  const found = value === null ? 0 : INTEGER.test(value) ? Number(value) : Number.NaN;
  return Number.isSafeInteger(found) ? found : Number.NaN;
}

function before(call: StoreCall, value: string | null): readonly (string | null)[] {
  if (value === null) return [];
  if (call.name === 'append') {
    if (!value.endsWith(call.value)) return [];
    const left = value.slice(0, value.length - call.value.length);
    if (left === '') return call.value === '' ? [null] : ['', null];
    return call.value === '' ? [] : [left];
  }
  if (call.name !== 'increment' || !INTEGER.test(value)) return [];
  const left = String(BigInt(value) - BigInt(call.by));
  return left === '0' ? [left, null] : [left];
}

const ABSENT: Need = { value: null };

const observes = (value: string | null): Effect => ({
  kind: 'observation',
  needs: { value },
  makes: 'any',
  distinguishes: [],
});
const updates = (needs: Need, makes: Need): Effect => ({
  kind: 'update',
  needs,
  makes,
  distinguishes: [],
});
const writes = (value: string | null): Effect => ({
  kind: 'write',
  needs: 'any',
  makes: { value },
  distinguishes: [],
});

function effect(call: StoreCall, result: string | null | undefined): Effect {
  switch (call.name) {
    case 'get':
      return observes(result ?? null);
    case 'put':
      return isRefusal(result) ? observes(shown(result)) : effectOfPut(call, result);
    case 'swap':
      if (isRefusal(result)) return observes(shown(result));
      return updates({ value: call.expected }, { value: call.value });
    case 'increment':
      return effectOfIncrement(call.by, result);
    case 'delete':
      if (result === NOT_FOUND) return observes(null);
      return result === undefined ? writes(null) : updates('any', ABSENT);
    case 'flush':
      return writes(null);
    case 'persist':
      if (result !== NOT_FOUND) return updates('any', 'any');
      return { kind: 'observation', needs: 'any', makes: 'any', distinguishes: [] };
    case 'lapse':
      return updates('any', ABSENT);
    case 'expire':
      return result === NOT_FOUND ? observes(null) : updates('any', 'any');
    case 'append':
      return updates('any', 'any');
  }
}

function isRefusal(result: string | null | undefined): result is string {
  return typeof result === 'string' && result.startsWith('refused ');
}

/** The value that a refusal or a replacement shows. */
function shown(result: string): string | null {
  return JSON.parse(result.slice(result.indexOf(' ') + 1));
}

function effectOfPut(
  { value, deadline, condition, returnOld }: StoreCall & { name: 'put' },
  result: string | null | undefined,
): Effect {
  if (returnOld && typeof result === 'string') return updates({ value: shown(result) }, { value });
  if (condition === 'absent') return updates(ABSENT, { value });
  const depends = condition === 'present' || deadline === 'keep';
  return depends ? updates('any', { value }) : writes(value);
}

function effectOfIncrement(by: string, result: string | null | undefined): Effect {
  if (result === NOT_AN_INTEGER || result === OUT_OF_RANGE) {
    return { kind: 'observation', needs: 'any', makes: 'any', distinguishes: 'any' };
  }
  // An unknown increment could have started from any number.
  if (typeof result !== 'string') return { ...updates('any', 'any'), distinguishes: 'any' };
  const before = String(BigInt(result) - BigInt(by));
  if (before !== '0') return updates({ value: before }, { value: result });
  // The key may also have been absent.
  return { kind: 'update', needs: 'any', makes: { value: result }, distinguishes: ['0'] };
}

function describe(call: StoreCall): string {
  switch (call.name) {
    case 'put':
      return [
        `put ${JSON.stringify(call.value)}`,
        call.deadline === null ? '' : ` deadline ${call.deadline}`,
        call.condition === 'none' ? '' : ` if ${call.condition}`,
        call.returnOld ? ' returning the old' : '',
      ].join('');
    case 'swap': {
      const deadline = call.deadline === null ? '' : ` deadline ${call.deadline}`;
      return `swap ${JSON.stringify(call.expected)} for ${JSON.stringify(call.value)}${deadline}`;
    }
    case 'increment':
      return `increment by ${call.by}`;
    case 'append':
      return `append ${JSON.stringify(call.value)}`;
    case 'expire':
    case 'lapse':
      return `${call.name} at ${call.deadline}`;
    default:
      return call.name;
  }
}
