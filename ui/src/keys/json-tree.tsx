/**
 * A JSON document as a tree, in which a value can be found and edited. A branch reads and shows its
 * children only while it is open, and 100 at a time.
 */
import { useMemo, useState } from 'preact/hooks';
import {
  hasChildren,
  type JsonNode,
  jsonChildren,
  jsonRoot,
} from '../../../src/terminal/json-outline.ts';
import { count, plural, visible } from '../format.ts';
import { Empty, Scroll } from '../parts/basics.tsx';
import { findNodes, textOfNode, withValue } from './json-members.ts';
import { MemberDialog } from './member-dialog.tsx';
import type { Bytes } from './store.ts';
import { documentTextOf, EDITED_BYTES_MAX } from './value-text.ts';

const CHILDREN_PER_STEP = 100;
/** Branches are open at first down to this depth, if they and their siblings are few. */
const OPEN_DEPTH = 3;
const OPEN_CHILDREN_MAX = 12;
const FOUND_MAX = 100;
const TEXT_LENGTH_MAX = 1000;

interface TreeProps {
  readonly value: Bytes;
  /** Null: it cannot change. */
  readonly onEdit: ((value: Bytes) => void) | null;
}

export function JsonTree({ value, onEdit }: TreeProps) {
  const json = useMemo(() => documentTextOf(value), [value]);
  const root = useMemo(() => (json === null ? null : jsonRoot(json)), [json]);
  const [wanted, setWanted] = useState('');
  const [edited, setEdited] = useState<JsonNode | null>(null);
  if (json === null || root === null) {
    return (
      <div class="value">
        <Empty title="This text is not JSON" />
      </div>
    );
  }
  const apply = (text: string): void => {
    onEdit?.(new TextEncoder().encode(withValue(json, edited!, text)));
    setEdited(null);
  };
  const source = { json, onChoose: onEdit && setEdited };
  return (
    <>
      <Find onFind={setWanted} />
      <Scroll title="Value as a tree" class="value json tree-of-json mono">
        {wanted === '' ? (
          <Node {...source} node={root} openLevels={OPEN_DEPTH} />
        ) : (
          <Found {...source} wanted={wanted} />
        )}
      </Scroll>
      {edited !== null && (
        <MemberDialog
          name={shown(edited.name)}
          text={textOfNode(json, edited)}
          onApply={apply}
          onCancel={() => setEdited(null)}
        />
      )}
    </>
  );
}

/** A search reads the whole document, so it waits for Enter. */
function Find({ onFind }: { onFind: (text: string) => void }) {
  const [text, setText] = useState('');
  const onInput = (typed: string): void => {
    setText(typed);
    if (typed === '') onFind('');
  };
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    onFind(text);
  };
  return (
    <form class="toolbar" onSubmit={onSubmit}>
      <input
        type="search"
        class="mono grow"
        aria-label="Find in the document"
        placeholder="Find a name, a value or an index"
        spellcheck={false}
        autocapitalize="off"
        value={text}
        onInput={({ currentTarget }) => onInput(currentTarget.value)}
      />
    </form>
  );
}

function Found({ wanted, ...source }: Source & { wanted: string }) {
  const { json } = source;
  const found = useMemo(() => findNodes(json, wanted, FOUND_MAX + 1), [json, wanted]);
  if (found.length === 0) return <Empty title="No name or value has this text" />;
  return (
    <>
      {found.slice(0, FOUND_MAX).map((node) => (
        <Node key={node.name} {...source} node={node} openLevels={0} />
      ))}
      {found.length > FOUND_MAX && (
        <small>These are the first {FOUND_MAX}. Type more to find others.</small>
      )}
    </>
  );
}

const shown = (text: string): string =>
  visible(text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX)}…` : text);

interface Source {
  readonly json: string;
  /** The user wants to edit this value. Null: no value can change. */
  readonly onChoose: ((node: JsonNode) => void) | null;
}

interface NodeProps extends Source {
  readonly node: JsonNode;
  readonly openLevels: number;
}

/** A value that is too large for a text area has no button. */
function EditButton({ json, node, onChoose }: NodeProps) {
  const fits = useMemo(() => textOfNode(json, node).length <= EDITED_BYTES_MAX, [json, node]);
  if (onChoose === null || !fits) return null;
  return (
    <button
      type="button"
      class="plain edit"
      aria-label={`Edit ${shown(node.name)}`}
      onClick={() => onChoose(node)}
    >
      Edit
    </button>
  );
}

function Node(props: NodeProps) {
  const { name, text } = props.node;
  if (hasChildren(props.node)) return <Branch {...props} />;
  return (
    <p>
      <span class="name">{shown(name)}</span>:{' '}
      <span class={text.startsWith('"') ? 'string' : 'literal'}>{shown(text)}</span>
      <EditButton {...props} />
    </p>
  );
}

function Branch(props: NodeProps) {
  const { json, node, openLevels } = props;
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
        <span class="name">{shown(node.name)}</span>:{' '}
        <small>
          {node.text === '{' ? `{${plural(all, 'member')}}` : `[${plural(all, 'element')}]`}
        </small>
      </summary>
      {isOpen && <EditButton {...props} />}
      {children.map((child) => (
        <Node key={child.name} {...props} node={child} openLevels={levelsBelow} />
      ))}
      {isOpen && limit < all && (
        <button type="button" onClick={() => setLimit(limit + CHILDREN_PER_STEP)}>
          Show more of the other {count(all - limit)}
        </button>
      )}
    </details>
  );
}
