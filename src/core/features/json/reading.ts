/** JSON.GET and JSON.MGET, which reply with JSON text. The root is returned without parsing it. */
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { refuse } from '../../budget/refusal.ts';
import { type Arguments, spanOfText } from '../../commands/arguments.ts';
import { copyPieces } from '../../commands/cells/words.ts';
import type { Span } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import type { Run } from '../../commands/row.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { type JsonCall, jsonCommand, noSuchPath, OTHER_TYPE } from './call.ts';
import { JSON_DOCUMENT, textOf } from './document.ts';
import { COMPACT, Layout } from './layout.ts';
import { type JsonPath, LEGACY_ROOT, rootPathOf } from './path.ts';
import { quoted } from './text.ts';
import type { JsonTree, Node } from './tree.ts';

/** All paths of one JSON.GET are parsed first, so they take memory at the same time. */
const PATHS_BYTES_MAX = 256 * 1024;

const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT, COMMA, COLON] = [...'[]{},:'].map(
  spanOfText,
) as [Span, Span, Span, Span, Span, Span];

/** Whether JSON.MGET, or JSON.GET, returns whole documents. Any other reply is computed. */
export const endsWithRoot = (args: Arguments): boolean =>
  rootPathOf(args.span(args.count - 1)) !== null;
export const getsRoot = (args: Arguments): boolean =>
  args.count === 2 || (args.count === 3 && endsWithRoot(args));

export const get: Run = (args, keys, out) => {
  const root = args.count === 2 ? LEGACY_ROOT : args.count === 3 ? rootPathOf(args.span(2)) : null;
  if (root === null) return getPaths(args, keys, out);
  const document = keys.collection(args, 1, JSON_DOCUMENT);
  if (document === null) return out.error(OTHER_TYPE);
  if (!document.exists) return out.null();
  const text = textOf(document);
  if (text.pieces !== undefined) return writeLong(text, keys, out, !root.isLegacy);
  keys.spend(text.bytes);
  return root.isLegacy ? out.span(text) : out.bracketed(text);
};

/** Writes a text that has pieces. With `isInArray`, it is the only element of an array. */
function* writeLong({ pieces, bytes }: Span, keys: KeySpace, out: RespWriter, isInArray: boolean) {
  out.beginPieces(isInArray ? bytes + 2 : bytes);
  if (isInArray) out.raw('[');
  yield* copyPieces(pieces!, { from: 0, to: bytes }, keys, out);
  if (isInArray) out.raw(']');
  out.endPieces();
}

function* readOptions(call: JsonCall) {
  const { args, meter } = call;
  const spacing = { ...COMPACT };
  const paths = new Map<string, JsonPath>();
  let pathsBytes = 0;
  for (let word = 2; word < args.count; word++) {
    const option = args.oneOf(word, ['INDENT', 'NEWLINE', 'SPACE', 'NOESCAPE', 'FORMAT']);
    meter.spend(WORK.KEY);
    if (option === 'FORMAT') refuse('ERR the option FORMAT of JSON.GET is not supported');
    if (option === null) {
      pathsBytes += args.bytes[word]!;
      if (pathsBytes > PATHS_BYTES_MAX) {
        refuse(`ERR the paths together are longer than ${PATHS_BYTES_MAX} bytes`);
      }
      const path = call.path(word);
      paths.set(path.given, path);
    } else if (option !== 'NOESCAPE') {
      if (++word === args.count) refuse(`ERR ${option} needs a value`);
      spacing[option] = args.span(word);
    }
    if (meter.isDue) yield;
  }
  return { spacing, paths: paths.size === 0 ? [LEGACY_ROOT] : [...paths.values()] };
}

/** Several paths give an object. One path with `$` makes all of them give arrays of matches. */
const getPaths = jsonCommand(function* (call) {
  const { out } = call;
  const { spacing, paths } = yield* readOptions(call);
  const document = call.document();
  if (!document.exists) return out.null();
  const tree = yield* call.tree(document);
  const isLegacy = paths.every((path) => path.isLegacy);
  const layout = new Layout(spacing, out, call.meter);
  const { mark } = out;
  for (const path of paths) {
    if (paths.length > 1) {
      yield* layout.write(path === paths[0] ? OPEN_OBJECT : COMMA);
      yield* layout.write(spanOfText(quoted(path.given)));
      yield* layout.write(COLON);
    }
    const nodes = yield* call.select(tree, path.steps);
    if (isLegacy) yield* layout.write(tree.text(nodes[0] ?? refuse(noSuchPath(path.full))));
    else yield* writeArray(layout, tree, nodes);
  }
  if (paths.length > 1) yield* layout.write(CLOSE_OBJECT);
  call.out.endBulk(mark);
});

function* writeArray(layout: Layout, tree: JsonTree, nodes: readonly Node[]): Job {
  yield* layout.write(OPEN_ARRAY);
  for (let n = 0; n < nodes.length; n++) {
    if (n > 0) yield* layout.write(COMMA);
    yield* layout.write(tree.text(nodes[n]!));
  }
  yield* layout.write(CLOSE_ARRAY);
}

/** A key of another type, or one that lacks a legacy path, gives null. */
export const mget = jsonCommand(function* (call) {
  const { args, keys, out, meter } = call;
  const { steps, isLegacy } = call.path(args.count - 1);
  const layout = new Layout(COMPACT, out, meter);
  out.array(args.count - 2);
  for (let word = 1; word < args.count - 1; word++) {
    if (meter.isDue) yield;
    keys.spend(WORK.KEY + args.bytes[word]!);
    const document = keys.sourceCollection(args, word, JSON_DOCUMENT);
    if (document?.exists !== true) out.null();
    else if (steps.length === 0) {
      const text = textOf(document);
      if (text.pieces !== undefined) yield* writeLong(text, keys, out, !isLegacy);
      else if (isLegacy) out.span(text);
      else out.bracketed(text);
    } else {
      const tree = yield* call.tree(document);
      const nodes = yield* call.select(tree, steps);
      const { mark } = out;
      if (!isLegacy) {
        yield* writeArray(layout, tree, nodes);
        call.out.endBulk(mark);
      } else if (nodes.length > 0) out.span(tree.text(nodes[0]!));
      else out.null();
    }
    document?.cells.forgetCell();
  }
});
