/** The small parts that all pages use. */
import type { ComponentChildren } from 'preact';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import { capital, count, visible } from '../format.ts';
import type { Tone } from '../verdict.ts';
import { Icon } from './icon.tsx';

interface Titled {
  readonly title: string;
  readonly children?: ComponentChildren;
}

export function Card(props: Titled & { aside?: ComponentChildren; class?: string }) {
  return (
    <section class={`card ${props.class ?? ''}`} aria-label={props.title}>
      <div class="card-head">
        <h2>{props.title}</h2>
        {props.aside}
      </div>
      {props.children}
    </section>
  );
}

export function Tile({ title, value, children }: Titled & { value: string }) {
  return (
    <div class="card tile">
      <span>{title}</span>
      <strong>{value}</strong>
      <small>{children}</small>
    </div>
  );
}

export function Empty({ title, children }: Titled) {
  return (
    <div class="empty">
      <strong>{title}</strong>
      {children !== undefined && <p>{children}</p>}
    </div>
  );
}

export function Notice({ tone, title, code, children }: Titled & { tone: Tone; code?: string }) {
  return (
    <div class={`notice ${tone}`} role={tone === 'bad' ? 'alert' : 'status'}>
      <Icon name={tone} />
      <div>
        <strong>{title}</strong> {code !== undefined && <code class="tag">{code}</code>}
        <p>{children}</p>
      </div>
    </div>
  );
}

export function Failure({ error: { code, detail, remedy } }: { error: ErrorBody }) {
  return (
    <Notice tone="bad" title={capital(visible(detail))} code={code}>
      <Prose text={remedy} />
    </Notice>
  );
}

/** Text in which backticks mark commands. */
export function Prose({ text }: { text: string }) {
  return (
    <>{text.split('`').map((part, at) => (at % 2 === 0 ? part : <code key={at}>{part}</code>))}</>
  );
}

interface ChoiceProps<Value> {
  readonly label: string;
  readonly value: Value;
  readonly options: readonly (readonly [value: Value, text: string])[];
  readonly onChange: (value: Value) => void;
}

/** A row of buttons, of which one is pressed. */
export function Segments<Value>({ label, value, options, onChange }: ChoiceProps<Value>) {
  return (
    <fieldset class="segments" aria-label={label}>
      {options.map(([own, text]) => (
        <button key={text} type="button" aria-pressed={own === value} onClick={() => onChange(own)}>
          {text}
        </button>
      ))}
    </fieldset>
  );
}

export function Select<Value>({ label, value, options, onChange }: ChoiceProps<Value>) {
  return (
    <select
      aria-label={label}
      value={options.findIndex(([own]) => own === value)}
      onChange={({ currentTarget }) => onChange(options[currentTarget.selectedIndex]![0])}
    >
      {options.map(([, text], at) => (
        <option key={at} value={at}>
          {text}
        </option>
      ))}
    </select>
  );
}

export function NodeSelect(props: {
  nodes: readonly { readonly node: number }[];
  value: number | null;
  onChange: (node: number | null) => void;
}) {
  const options = props.nodes.map(({ node }) => [node, `Node ${node}`] as const);
  return <Select {...props} label="Node" options={[[null, 'All nodes'], ...options]} />;
}

/** An area that scrolls, also by keyboard. */
export function Scroll(props: Titled & { class?: string }) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboards scroll only what has the focus
    <section class={`scroll ${props.class ?? ''}`} aria-label={props.title} tabIndex={0}>
      {props.children}
    </section>
  );
}

/** `kind` is a class that sets the colour. */
export function Legend({ items }: { items: readonly (readonly [kind: string, text: string])[] }) {
  return (
    <ul class="legend">
      {items.map(([kind, text]) => (
        <li key={text} class={kind}>
          {text}
        </li>
      ))}
    </ul>
  );
}

export function Head({ columns }: { columns: readonly string[] }) {
  return (
    <thead>
      <tr>
        {columns.map((name) => (
          <th key={name} scope="col">
            {name}
          </th>
        ))}
      </tr>
    </thead>
  );
}

/** Pages through `total` items. `first` is the position of the first one shown. */
export function Pager(props: {
  first: number;
  size: number;
  total: number;
  onPage: (page: number) => void;
}) {
  const { first, size, total, onPage } = props;
  if (total <= size) return <small>{count(total)}</small>;
  const page = first / size;
  return (
    <div class="pager">
      <small>
        {count(first + 1)}–{count(Math.min(total, first + size))} of {count(total)}
      </small>
      <Turn icon="back" label="Previous page" onTurn={page === 0 ? null : () => onPage(page - 1)} />
      <Turn
        icon="forward"
        label="Next page"
        onTurn={first + size >= total ? null : () => onPage(page + 1)}
      />
    </div>
  );
}

/** `onTurn` is null at the end. The button is then not `disabled`, because it would lose the focus. */
export function Turn(props: {
  icon: 'back' | 'forward';
  label: string;
  onTurn: (() => void) | null;
}) {
  const { icon, label, onTurn } = props;
  return (
    <button
      type="button"
      class="plain"
      aria-label={label}
      aria-disabled={onTurn === null}
      onClick={() => onTurn?.()}
    >
      <Icon name={icon} />
    </button>
  );
}

export function FileButton({ text, onFile }: { text: string; onFile: (file: File) => void }) {
  const choose = (input: HTMLInputElement): void => {
    const file = input.files?.[0];
    if (file !== undefined) onFile(file);
    // Otherwise choosing the same file again would do nothing.
    input.value = '';
  };
  return (
    <label class="button">
      {text}
      <input type="file" class="unseen" onChange={({ currentTarget }) => choose(currentTarget)} />
    </label>
  );
}
