/**
 * Finds the members of a JSON document that the user has changed, and their places in the stored one.
 *
 * It is a three-way comparison of compact texts: the `base` that the user opened, `mine` after the edit,
 * and `theirs` in the store now. A member is *contested* if both have changed it.
 *
 * 1. Objects are compared by name. If the user has reordered one, it changes as a whole.
 * 2. Arrays are compared by index. If the user has changed the length of one, it changes as a whole.
 * 3. An index may name another element by now. An element that has only moved is followed, unless the
 *    array may be a tuple, such as a pair of coordinates. One that has changed cannot be told from another
 *    one, so all edits within it are contested.
 */
import { MEMBERS_MAX, type Member } from '../../../src/operator/collections/types.ts';
import {
  hasChildren,
  isJson,
  jsonChildren,
  jsonRoot,
  jsonWords,
} from '../../../src/terminal/json-outline.ts';
import { stepOf, textOfNode } from './json-members.ts';

/** The characters of all texts of one request. With its escapes it then stays within the node's limit. */
const REQUEST_LENGTH_MAX = 2_000_000;
/** The node takes 16 KiB, and a character has up to three bytes. */
const PATH_LENGTH_MAX = 5000;
/** A longer element is not sent along to show that it is still at its index. */
const ELEMENT_LENGTH_MAX = 16_000;

/** A value as the user has left it, and as the store has it. Null: it is absent. */
export interface Comparison extends Member {
  readonly stored: string | null;
}

export interface Change extends Comparison {
  /** What the user must see before the change is applied: the member, or an element around it. Null: nothing. */
  readonly contested: Comparison | null;
  /** What must still be stored when the change is applied: the member, or the element that contains it. */
  readonly expected: Member;
}

/** One value in the three versions. Null: that version lacks it. */
interface Versions {
  readonly path: string;
  readonly base: string | null;
  readonly mine: string | null;
  readonly theirs: string | null;
  /** The outermost element around it that is short enough to be sent along, as it is stored. */
  readonly element: Member | null;
  /** The outermost element around it that may be another one by now. */
  readonly doubted: Comparison | null;
}

/** `mine` may be any text. Null: only the whole document can be replaced. */
export function changesOf(base: string, mine: string, theirs: string): Change[] | null {
  if (!isJson(mine)) return null;
  const root = {
    path: '$',
    base,
    mine: jsonWords(mine).join(''),
    theirs,
    element: null,
    doubted: null,
  };
  const changes: Change[] = [];
  let length = 0;
  for (const change of changesIn(root)) {
    const { path, text, expected } = change;
    length += 2 * path.length + (text?.length ?? 0) + (expected.text?.length ?? 0);
    const fits = path.length <= PATH_LENGTH_MAX && length <= REQUEST_LENGTH_MAX;
    if (path === '$' || !fits || changes.push(change) > MEMBERS_MAX) return null;
  }
  return changes;
}

function* changesIn(versions: Versions): Generator<Change> {
  const { path, base, mine, theirs, element, doubted } = versions;
  if (mine === base || mine === theirs) return;
  const areAll = (mark: string): boolean => [base, mine, theirs].every((it) => it?.[0] === mark);
  const parts = areAll('{') ? membersOf(versions) : areAll('[') ? elementsOf(versions) : null;
  for (const part of parts ?? []) yield* changesIn(part);
  if (parts !== null) return;
  const contested = doubted ?? (theirs === base ? null : { path, text: mine, stored: theirs });
  yield {
    path,
    text: mine,
    stored: theirs,
    contested,
    expected: element ?? { path, text: theirs },
  };
}

function childrenOf(json: string) {
  const root = jsonRoot(json);
  return hasChildren(root) ? jsonChildren(json, root, Number.POSITIVE_INFINITY).children : [];
}

/** The user may have typed a name with other escapes than the store's. */
const textsByName = (json: string): Map<string, string> =>
  new Map(
    childrenOf(json).map((it) => [JSON.stringify(JSON.parse(it.name)), textOfNode(json, it)]),
  );

const textsByIndex = (json: string): string[] => childrenOf(json).map((it) => textOfNode(json, it));

/** Rule 1. */
function membersOf({ path, element, doubted, ...texts }: Versions): Versions[] | null {
  const [base, mine] = [textsByName(texts.base!), textsByName(texts.mine!)];
  const theirs = texts.theirs === texts.base ? base : textsByName(texts.theirs!);
  const order = (own: typeof base, other: typeof base) =>
    `${[...own.keys()].filter((name) => other.has(name))}`;
  if (order(base, mine) !== order(mine, base)) return null;
  return [...new Set([...base.keys(), ...mine.keys()])].map((name) => ({
    path: path + stepOf({ name }),
    base: base.get(name) ?? null,
    mine: mine.get(name) ?? null,
    theirs: theirs.get(name) ?? null,
    element,
    doubted,
  }));
}

/** Rules 2 and 3. */
function elementsOf({ path, element, doubted, ...texts }: Versions): Versions[] | null {
  const [base, mine] = [textsByIndex(texts.base!), textsByIndex(texts.mine!)];
  const theirs = texts.theirs === texts.base ? base : textsByIndex(texts.theirs!);
  const edited = [...base.keys()].filter((at) => base[at] !== mine[at]);
  if (base.length !== mine.length || edited.length > MEMBERS_MAX) return null;
  const isInPlace = theirs === base || !hasMoved(base, theirs);
  const parts: Versions[] = [];
  for (const from of edited) {
    const text = base[from]!;
    const mayMove = text[0] === '{' || base.length !== theirs.length;
    const isFollowed = mayMove && onlyIndexOf(base, text) !== null;
    const found = isInPlace ? from : isFollowed ? onlyIndexOf(theirs, text) : null;
    const at = found ?? from;
    if (at >= theirs.length) return null;
    const own = { path: `${path}[${at}]`, text: mine[from]!, stored: theirs[at]! };
    const isShort = own.stored.length <= ELEMENT_LENGTH_MAX;
    parts.push({
      path: own.path,
      base: text,
      mine: own.text,
      theirs: own.stored,
      element: element ?? (isShort ? { path: own.path, text: own.stored } : null),
      doubted: doubted ?? (found !== null && own.stored === text ? null : own),
    });
  }
  return parts;
}

function onlyIndexOf(texts: readonly string[], text: string): number | null {
  const at = texts.indexOf(text);
  return at >= 0 && at === texts.lastIndexOf(text) ? at : null;
}

/** Elements that were only appended have moved no other. */
function hasMoved(base: readonly string[], theirs: readonly string[]): boolean {
  const changed = [...base.keys()].filter((at) => base[at] !== theirs[at]);
  if (changed.length === 0) return false;
  const known = new Set(base);
  return base.length !== theirs.length || changed.some((at) => known.has(theirs[at]!));
}
