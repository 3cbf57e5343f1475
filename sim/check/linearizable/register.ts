/**
 * A generic register: one value that can be read, written, swapped, appended to and deleted.
 *
 * Values are canonical strings, and `null` means absent. Only `append` looks inside them. A text
 * value starts with a quote mark (`textValue`), and `append` extends the text after the mark. It
 * first converts any other value to a text with the same spelling.
 */
import type { Effect, Model, Outcome, State } from './model.ts';

export type RegisterCall =
  | { readonly name: 'read' }
  | { readonly name: 'write'; readonly value: State }
  | { readonly name: 'swap'; readonly expected: State; readonly value: State }
  | { readonly name: 'append'; readonly text: string };

/** The result of every change. A failed swap returns MISMATCH. */
export const DONE = 'done';
export const MISMATCH = 'mismatch';

const MARK = '"';
/** Differs from every real value. */
const ANONYMOUS = '\u0000';

export const textValue = (text: string): string => MARK + text;

export function registerModel(initial: State): Model<RegisterCall> {
  return {
    initial,
    apply,
    effect,
    visible: (state) => state,
    anonymous: () => ANONYMOUS,
    before,
    ending: (call) => (call.name === 'append' ? call.text : ''),
    number: () => Number.NaN,
    adds: () => null,
    describe,
    show: showValue,
  };
}

function asText(value: State): string {
  if (value === null) return MARK;
  return value.startsWith(MARK) ? value : textValue(value);
}

function apply(state: State, call: RegisterCall): Outcome {
  switch (call.name) {
    case 'read':
      return { next: state, result: state };
    case 'write':
      return { next: call.value, result: DONE };
    case 'swap':
      return state === call.expected
        ? { next: call.value, result: DONE }
        : { next: state, result: MISMATCH };
    case 'append':
      return { next: asText(state) + call.text, result: DONE };
  }
}

/** The values that become `value` when the call appends its text. */
function before(call: RegisterCall, value: State): readonly State[] {
  if (call.name !== 'append' || call.text === '') return [];
  if (value === null || !value.startsWith(MARK) || !value.endsWith(call.text)) return [];
  const left = value.slice(0, value.length - call.text.length);
  if (left.length < MARK.length) return [];
  return left === MARK ? [left, null] : [left, left.slice(MARK.length)];
}

function effect(call: RegisterCall, result: string | null | undefined): Effect {
  switch (call.name) {
    case 'read':
      return {
        kind: 'observation',
        needs: { value: result ?? null },
        makes: 'any',
        distinguishes: [],
      };
    case 'write':
      return { kind: 'write', needs: 'any', makes: { value: call.value }, distinguishes: [] };
    case 'swap':
      if (result === MISMATCH) {
        return { kind: 'observation', needs: 'any', makes: 'any', distinguishes: [call.expected] };
      }
      return {
        kind: call.expected === call.value ? 'observation' : 'update',
        needs: { value: call.expected },
        makes: { value: call.value },
        distinguishes: [],
      };
    case 'append':
      return { kind: 'update', needs: 'any', makes: 'any', distinguishes: [] };
  }
}

function describe(call: RegisterCall): string {
  switch (call.name) {
    case 'read':
      return 'read';
    case 'write':
      return `write ${showValue(call.value)}`;
    case 'swap':
      return `swap ${showValue(call.expected)} for ${showValue(call.value)}`;
    case 'append':
      return `append ${JSON.stringify(call.text)}`;
  }
}

/** As JSON. */
function showValue(value: State): string {
  if (value === null) return 'null';
  return value.startsWith(MARK) ? JSON.stringify(value.slice(MARK.length)) : value;
}
