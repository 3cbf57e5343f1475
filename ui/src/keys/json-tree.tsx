/** A JSON document as a tree. A branch reads and shows its children only while it is open, and 100 at a time. */
import { useMemo, useState } from 'preact/hooks';
import {
  hasChildren,
  type JsonNode,
  jsonChildren,
  jsonRoot,
} from '../../../src/terminal/json-outline.ts';
import { count, plural, visible } from '../format.ts';
import { Empty, Scroll } from '../parts/basics.tsx';
import type { Bytes } from './store.ts';
import { documentTextOf } from './value-text.ts';

const CHILDREN_PER_STEP = 100;
/** Branches are open at first down to this depth, if they and their siblings are few. */
const OPEN_DEPTH = 3;
const OPEN_CHILDREN_MAX = 12;
const TEXT_LENGTH_MAX = 1000;

export function JsonTree({ value }: { value: Bytes }) {
  const json = useMemo(() => documentTextOf(value), [value]);
  const root = useMemo(() => (json === null ? null : jsonRoot(json)), [json]);
  return (
    <Scroll title="Value as a tree" class="value json tree-of-json mono">
      {json === null || root === null ? (
        <Empty title="This text is not JSON" />
      ) : (
        <Node json={json} node={root} openLevels={OPEN_DEPTH} />
      )}
    </Scroll>
  );
}

const shown = (text: string): string =>
  visible(text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX)}…` : text);

interface NodeProps {
  readonly json: string;
  readonly node: JsonNode;
  readonly openLevels: number;
}

function Node(props: NodeProps) {
  const { name, text } = props.node;
  if (hasChildren(props.node)) return <Branch {...props} />;
  return (
    <p>
      <span class="name">{shown(name)}</span>:{' '}
      <span class={text.startsWith('"') ? 'string' : 'literal'}>{shown(text)}</span>
    </p>
  );
}

function Branch({ json, node, openLevels }: NodeProps) {
  const [isOpen, setOpen] = useState(openLevels > 0);
  const [limit, setLimit] = useState(CHILDREN_PER_STEP);
  const { children, count: all } = useMemo(
    () => jsonChildren(json, node, isOpen ? limit : 0),
    [json, node, isOpen, limit],
  );
  const levelsBelow = all > OPEN_CHILDREN_MAX ? 0 : openLevels - 1;
  return (
    <details open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        <span class="name">{shown(node.name)}</span>{' '}
        <small>{plural(all, node.text === '{' ? 'member' : 'element')}</small>
      </summary>
      {children.map((child) => (
        <Node key={child.name} json={json} node={child} openLevels={levelsBelow} />
      ))}
      {isOpen && limit < all && (
        <button type="button" onClick={() => setLimit(limit + CHILDREN_PER_STEP)}>
          Show more of the other {count(all - limit)}
        </button>
      )}
    </details>
  );
}
