/** A JSON document as a tree. A branch shows its children only while it is open, and 100 at a time. */
import { useMemo, useState } from 'preact/hooks';
import { type JsonNode, jsonTree, jsonWords } from '../../../src/terminal/json-outline.ts';
import { count, plural, visible } from '../format.ts';
import { Empty, Scroll } from '../parts/basics.tsx';
import type { Bytes } from './store.ts';
import { jsonTextOf } from './value-text.ts';

const CHILDREN_PER_STEP = 100;
/** Branches are open at first down to this depth, if they and their siblings are few. */
const OPEN_DEPTH = 3;
const OPEN_CHILDREN_MAX = 12;
const TEXT_LENGTH_MAX = 1000;

export function JsonTree({ value }: { value: Bytes }) {
  const root = useMemo(() => {
    const text = jsonTextOf(value);
    return text === null ? null : jsonTree(jsonWords(text));
  }, [value]);
  return (
    <Scroll title="Value as a tree" class="value json tree-of-json mono">
      {root === null ? (
        <Empty title="This text is not JSON" />
      ) : (
        <Branch node={root} openLevels={OPEN_DEPTH} />
      )}
    </Scroll>
  );
}

const shown = (text: string): string =>
  visible(text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX)}…` : text);

function Branch({ node, openLevels }: { node: JsonNode; openLevels: number }) {
  const { text, children } = node;
  const [isOpen, setOpen] = useState(openLevels > 0);
  const [limit, setLimit] = useState(CHILDREN_PER_STEP);
  const name = <span class="name">{shown(node.name)}</span>;
  if (children === null) {
    return (
      <p>
        {name}: <span class={text.startsWith('"') ? 'string' : 'literal'}>{shown(text)}</span>
      </p>
    );
  }
  const levelsBelow = children.length > OPEN_CHILDREN_MAX ? 0 : openLevels - 1;
  return (
    <details open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        {name} <small>{plural(children.length, text === '{' ? 'member' : 'element')}</small>
      </summary>
      {isOpen &&
        children
          .slice(0, limit)
          .map((child) => <Branch key={child.name} node={child} openLevels={levelsBelow} />)}
      {isOpen && limit < children.length && (
        <button type="button" onClick={() => setLimit(limit + CHILDREN_PER_STEP)}>
          Show more of the other {count(children.length - limit)}
        </button>
      )}
    </details>
  );
}
