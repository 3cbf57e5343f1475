/**
 * Rewrites Lua's module so that each run is bounded, and equal on all machines.
 *
 * 1. Each function entry and each round of a loop burns one unit of fuel.
 * 2. Each function that calls another takes one level of depth until it returns.
 * 3. A counter below zero traps. Lua cannot catch a trap.
 * 4. Arithmetic gives one NaN, the one of x86-64. WebAssembly leaves its sign open.
 * 5. The memory has a fixed size, and a global records how far the C stack has grown.
 */
import { assert } from '../../base/assert.ts';
import { concatBytes } from '../../base/bytes.ts';
import {
  type Code,
  f64,
  functionType,
  HEADER,
  i32,
  name,
  OP,
  SECTION,
  section,
  sized,
  TYPE,
  unsigned,
} from '../../core/wasm.ts';
import { MEMORY_BYTES } from '../limits.ts';
import { FUNCTION, MODULE } from './layout.ts';
import { HOOK_TYPES, type Patch, patches } from './patches.ts';
import { Reader } from './reader.ts';

export const PAGE_BYTES = 65_536;
const FUEL = MODULE.GLOBALS;
const DEPTH = MODULE.GLOBALS + 1;
const STACK = 0;
const STACK_LOW = MODULE.GLOBALS + 2;
const PAGES = MODULE.GLOBALS + 3;
const NAN = f64(0xfff8);

const take = (counter: number, amount: Code): Code => [
  ...[OP.GLOBAL_GET, counter, ...amount, OP.I32_SUB, OP.GLOBAL_SET, counter],
  ...[OP.GLOBAL_GET, counter, ...i32(0), OP.I32_LT_S, OP.IF, TYPE.NONE, OP.UNREACHABLE, OP.END],
];

const BURN = take(FUEL, i32(1));
const ENTER = take(DEPTH, i32(1));
const LEAVE = [OP.GLOBAL_GET, DEPTH, ...i32(1), OP.I32_ADD, OP.GLOBAL_SET, DEPTH];
const MARK_STACK = [
  ...[OP.GLOBAL_GET, STACK, OP.GLOBAL_GET, STACK_LOW, OP.I32_LT_S, OP.IF, TYPE.NONE],
  ...[OP.GLOBAL_GET, STACK, OP.GLOBAL_SET, STACK_LOW, OP.END],
];
const PARAMETER = [OP.LOCAL_GET, 0];

/** The exports by which the host uses the counters: name, parameters and code. */
const ACCESSORS: readonly (readonly [string, number, Code])[] = [
  ['fuel', 0, [OP.GLOBAL_GET, FUEL]],
  ['setFuel', 1, [...PARAMETER, OP.GLOBAL_SET, FUEL]],
  ['burn', 1, take(FUEL, PARAMETER)],
  ['depth', 0, [OP.GLOBAL_GET, DEPTH]],
  ['setDepth', 1, [...PARAMETER, OP.GLOBAL_SET, DEPTH]],
  ['descend', 1, take(DEPTH, PARAMETER)],
  ['setPages', 1, [...PARAMETER, OP.GLOBAL_SET, PAGES]],
  ['stackLow', 0, [OP.GLOBAL_GET, STACK_LOW]],
  ['resetStack', 1, [...PARAMETER, OP.GLOBAL_SET, STACK, ...PARAMETER, OP.GLOBAL_SET, STACK_LOW]],
];
/** Inner functions of Lua that `pause.ts` calls. */
const INNER = ['luaD_poscall', 'luaV_execute'] as const;
const ACCESSOR_TYPES = [functionType(0, 1), functionType(1, 0)];

const IS_OF_INTEREST = new Uint8Array(256).fill(1, OP.F64_CEIL, OP.F64_MAX + 1);
for (const op of [OP.LOOP, OP.RETURN, OP.GLOBAL_SET, OP.CALL, OP.CALL_INDIRECT]) {
  IS_OF_INTEREST[op] = 1;
}

interface Signature {
  readonly parameters: number;
  /** As the type of a block. */
  readonly result: number;
}

export function meter(module: Uint8Array): Uint8Array {
  const sections = new Map<number, Uint8Array>();
  for (const reader = new Reader(module.subarray(HEADER.length)); !reader.isDone;) {
    sections.set(reader.byte(), reader.sized());
  }
  const types = readList(sections.get(SECTION.TYPE)!, readSignature);
  const signatures = readList(sections.get(SECTION.FUNCTION)!, (from) => types[from.unsigned()]!);
  const patchOf = patches(types.length + ACCESSOR_TYPES.length, PAGES);
  const scratch = new Uint8Array(module.length);
  const bodies = readList(sections.get(SECTION.CODE)!, (from) => from.sized()).map((body, at) =>
    meterBody(body, signatures[at]!, patchOf.get(MODULE.IMPORTED_FUNCTIONS + at), scratch),
  );
  sections.set(SECTION.CODE, concatBytes([Uint8Array.from(unsigned(bodies.length)), ...bodies]));
  sections.set(SECTION.MEMORY, Uint8Array.of(1, 0, ...unsigned(MEMORY_BYTES / PAGE_BYTES)));

  const append = (id: number, ...items: readonly Code[]): void => {
    sections.set(id, withItems(sections.get(id)!, items));
  };
  const counter = [TYPE.I32, 1, ...i32(0), OP.END];
  const first = MODULE.IMPORTED_FUNCTIONS + bodies.length;
  append(SECTION.GLOBAL, counter, counter, counter, counter);
  append(SECTION.TYPE, ...ACCESSOR_TYPES, ...HOOK_TYPES);
  append(SECTION.FUNCTION, ...ACCESSORS.map(([, parameters]) => [types.length + parameters]));
  append(
    SECTION.EXPORT,
    ...ACCESSORS.map(([text], at) => [...name(text), 0, ...unsigned(first + at)]),
    ...INNER.map((text) => [...name(text), 0, ...unsigned(FUNCTION[text])]),
  );
  append(SECTION.CODE, ...ACCESSORS.map(([, , code]) => [code.length + 2, 0, ...code, OP.END]));
  const parts = [...sections].map(([id, content]) => section(id, content));
  return concatBytes([Uint8Array.from(HEADER), ...parts]);
}

function readList<Item>(content: Uint8Array, read: (from: Reader) => Item): Item[] {
  const reader = new Reader(content);
  return Array.from({ length: reader.unsigned() }, () => read(reader));
}

function readSignature(reader: Reader): Signature {
  reader.byte();
  return { parameters: reader.sized().length, result: reader.sized()[0] ?? TYPE.NONE };
}

function withItems(list: Uint8Array, items: readonly Code[]): Uint8Array {
  const reader = new Reader(list);
  const count = Uint8Array.from(unsigned(reader.unsigned() + items.length));
  return concatBytes([count, list.subarray(reader.at), Uint8Array.from(items.flat())]);
}

/** Returns the new body behind its length. `out` is scratch space. */
function meterBody(
  body: Uint8Array,
  signature: Signature,
  patch: Patch | undefined,
  out: Uint8Array,
): Uint8Array {
  let used = 0;
  const put = (bytes: ArrayLike<number>): void => {
    out.set(bytes, used);
    used += bytes.length;
  };
  const reader = new Reader(body);
  const groups = reader.unsigned();
  const groupsAt = reader.at;
  let locals = signature.parameters;
  for (let group = 0; group < groups; group++, reader.byte()) locals += reader.unsigned();
  put(unsigned(groups + 1));
  put(body.subarray(groupsAt, reader.at));
  // One more local holds a result while it is compared with itself.
  put([1, TYPE.F64]);

  const code = patched(body.subarray(reader.at), patch);
  const { ends, ops, calls } = findPlaces(code);
  put(BURN);
  if (calls) put(ENTER);
  // The block takes the place of the function's own label, so branches keep their numbers.
  put([OP.BLOCK, signature.result]);
  let from = 0;
  for (let place = 0; place < ops.length; place++) {
    const op = ops[place]!;
    const to = op === OP.RETURN ? ends[place]! - 1 : ends[place]!;
    put(code.subarray(from, to));
    from = to;
    if (op === OP.LOOP) put(BURN);
    else if (op === OP.GLOBAL_SET) put(MARK_STACK);
    else if (op !== OP.RETURN) put(canonical(locals));
    else if (calls) put(LEAVE);
  }
  put(code.subarray(from));
  if (calls) put(LEAVE);
  put([OP.END]);
  return sized(out.subarray(0, used));
}

function canonical(local: number): Code {
  const get = [OP.LOCAL_GET].concat(unsigned(local));
  return [OP.LOCAL_TEE].concat(unsigned(local), NAN, get, get, OP.F64_EQ, OP.SELECT);
}

/** The instructions that get code beside them, and whether any instruction is a call. */
function findPlaces(code: Uint8Array): { ends: number[]; ops: number[]; calls: boolean } {
  const found = { ends: [] as number[], ops: [] as number[], calls: false };
  for (const reader = new Reader(code); reader.at < code.length;) {
    const op = reader.instruction();
    if (IS_OF_INTEREST[op] === 0) continue;
    if (op === OP.CALL || op === OP.CALL_INDIRECT) found.calls = true;
    else if (op !== OP.GLOBAL_SET || code[reader.at - 1] === STACK) {
      found.ends.push(reader.at);
      found.ops.push(op);
    }
  }
  return found;
}

function patched(code: Uint8Array, patch: Patch | undefined): Uint8Array {
  if (patch === undefined) return code;
  const replaced = patch.replaces ?? [];
  const reader = new Reader(code);
  const isSame = (byte: number, n: number): boolean => code[reader.at + n] === byte;
  while (!replaced.every(isSame)) {
    reader.instruction();
    assert(!reader.isDone, 'internal', 'a patch of Lua does not fit');
  }
  const rest = code.subarray(reader.at + replaced.length);
  return concatBytes([code.subarray(0, reader.at), Uint8Array.from(patch.code), rest]);
}
