/** Shows a value as text, JSON or bytes, and a document as a tree. Plain text can be edited. */
import { useMemo, useState } from 'preact/hooks';
import { isUtf8 } from '../../../src/base/text.ts';
import { size, visible } from '../format.ts';
import { Empty, Pager, Scroll, Segments } from '../parts/basics.tsx';
import { JsonTree } from './json-tree.tsx';
import type { Bytes } from './store.ts';
import {
  EDITED_BYTES_MAX,
  editableText,
  hexDump,
  indented,
  jsonTokens,
  PREVIEW_BYTES,
  previewOf,
} from './value-text.ts';

type Form = 'tree' | 'text' | 'json' | 'bytes';

const FORMS = [
  ['text', 'Text'],
  ['json', 'JSON'],
  ['bytes', 'Bytes'],
] as const;
const DOCUMENT_FORMS = [
  ['tree', 'Tree'],
  ['text', 'Text'],
] as const;
const DUMP_BYTES = 1024;

interface ValueProps {
  readonly value: Bytes;
  /** Null: it cannot change. */
  readonly onEdit: ((value: Bytes) => void) | null;
  readonly isDocument?: boolean;
}

/** A value that `isNew` is being typed, so a document then starts as text. */
export function Value({
  value,
  onEdit,
  isDocument = false,
  isNew,
}: ValueProps & { isNew?: boolean }) {
  const [form, setForm] = useState<Form>(() => {
    if (isDocument) return isNew || value.length === 0 ? 'text' : 'tree';
    if ((jsonTokens(value)?.length ?? 0) > 1) return 'json';
    return isUtf8(value) ? 'text' : 'bytes';
  });
  const [page, setPage] = useState(0);
  const first = page * DUMP_BYTES < value.length ? page * DUMP_BYTES : 0;
  return (
    <>
      <div class="card-head">
        <Segments<Form>
          label="Form of the value"
          value={form}
          options={isDocument ? DOCUMENT_FORMS : FORMS}
          onChange={setForm}
        />
        {form === 'bytes' && (
          <Pager first={first} size={DUMP_BYTES} total={value.length} onPage={setPage} />
        )}
        {form === 'json' && onEdit !== null && <small>To edit it, choose Text</small>}
      </div>
      {form === 'text' && <Text value={value} onEdit={onEdit} isDocument={isDocument} />}
      {form === 'tree' && <JsonTree value={value} onEdit={onEdit} />}
      {form === 'json' && <Json value={value} />}
      {form === 'bytes' && (
        <Scroll title="Value as bytes" class="value">
          <pre class="dump">
            {hexDump(value.subarray(first, first + DUMP_BYTES), first, innerWidth < 1340 ? 8 : 16)}
          </pre>
        </Scroll>
      )}
    </>
  );
}

function Text({ value, onEdit, isDocument }: ValueProps) {
  /** What the user typed stays editable, whatever it is. */
  const [typed, setTyped] = useState<{ value: Bytes; text: string } | null>(null);
  const text = useMemo(() => {
    if (typed?.value === value) return typed.text;
    const plain = editableText(value);
    return isDocument && plain !== null ? indented(plain) : plain;
  }, [value]);
  if (onEdit === null) {
    return (
      <Scroll title="Value as text" class="value">
        {text === null ? <Excerpt value={value} /> : <pre>{text}</pre>}
      </Scroll>
    );
  }
  const edit = (next: string): void => {
    const bytes = new TextEncoder().encode(next);
    setTyped({ value: bytes, text: next });
    onEdit(bytes);
  };
  if (text !== null) {
    return (
      <textarea
        class="value"
        aria-label="Value as text"
        spellcheck={false}
        value={text}
        onInput={({ currentTarget }) => edit(currentTarget.value)}
      />
    );
  }
  const reason = value.length > EDITED_BYTES_MAX ? 'is too large' : 'is not plain text';
  return (
    <>
      <Scroll title="Value as text" class="value">
        <Excerpt value={value} />
      </Scroll>
      <small>
        This value {reason}, so it is read-only here. To change it,{' '}
        {isDocument && 'edit its members in Tree, or '}upload a file.
      </small>
    </>
  );
}

/** Shows the start of a value of any size. */
export function Excerpt({ value }: { value: Bytes }) {
  return (
    <>
      <pre>{previewOf(value)}</pre>
      {value.length > PREVIEW_BYTES && <small>and {size(value.length - PREVIEW_BYTES)} more</small>}
    </>
  );
}

function Json({ value }: { value: Bytes }) {
  const spans = useMemo(
    () =>
      jsonTokens(value)?.map(({ kind, text }, at) =>
        kind === 'mark' ? (
          text
        ) : (
          <span key={at} class={kind}>
            {visible(text)}
          </span>
        ),
      ),
    [value],
  );
  return (
    <Scroll title="Value as JSON" class="value">
      {spans ? (
        <pre class="json">{spans}</pre>
      ) : (
        <Empty title="This value is not JSON, or too large to format" />
      )}
    </Scroll>
  );
}
