/** The inputs for an element of each type. One of its words has the large editor. */
import { useState } from 'preact/hooks';
import type { CollectionType } from '../../../../src/operator/collections/types.ts';
import { Head, Scroll, Segments, Select } from '../../parts/basics.tsx';
import type { Bytes, Ttl } from '../store.ts';
import { Value } from '../value.tsx';
import { editableText } from '../value-text.ts';
import { shownBytes } from './words.ts';

/** A table with more would be slow. */
const FIELDS_MAX = 1000;
const NOTHING = new Uint8Array(0);
const ENDS = [
  [true, 'At the head'],
  [false, 'At the tail'],
] as const;

export interface Draft {
  readonly words: readonly Bytes[];
  /** The word in the large editor. */
  readonly shown: number;
  readonly score: string;
  readonly id: string;
  readonly atHead: boolean;
  readonly ttl: Ttl;
}

interface FieldsProps {
  readonly type: CollectionType;
  readonly isStored: boolean;
  /** The element cannot change. */
  readonly isFixed: boolean;
  readonly draft: Draft;
  readonly edit: (changes: Partial<Draft>) => void;
}

export function Fields(props: FieldsProps) {
  const { type, isStored, isFixed, draft, edit } = props;
  const { words, shown } = draft;
  const setWord = (at: number) => (word: Bytes) => edit({ words: words.with(at, word) });
  return (
    <>
      {type === 'list' && !isStored && (
        <div>
          <Segments
            label="End of the list"
            value={draft.atHead}
            options={ENDS}
            onChange={(atHead) => edit({ atHead })}
          />
        </div>
      )}
      {type === 'zset' && (
        <Line
          label="Score"
          text={draft.score}
          onInput={isFixed ? null : (score) => edit({ score })}
        />
      )}
      {type === 'stream' && !isStored && (
        <Line
          label="Id"
          text={draft.id}
          hint="from the cluster’s clock"
          onInput={(id) => edit({ id })}
        />
      )}
      {type === 'stream' && (isStored ? <StoredFields {...props} /> : <NewFields {...props} />)}
      {shown > 0 && !(type === 'stream' && isStored) && (
        <Name key={shown} name={words[shown - 1]!} onEdit={isFixed ? null : setWord(shown - 1)} />
      )}
      <Value
        key={`value ${shown}`}
        value={words[shown]!}
        onEdit={isFixed ? null : setWord(shown)}
      />
    </>
  );
}

function StoredFields({ draft: { words, shown }, edit }: FieldsProps) {
  const count = Math.min(FIELDS_MAX, words.length / 2);
  return (
    <Scroll title="Fields of the entry" class="value grid entry">
      <table class="elements of-hash">
        <Head columns={['Field', 'Value']} />
        <tbody>
          {Array.from({ length: count }, (_, at) => 2 * at + 1).map((at) => (
            <tr key={at}>
              <td>
                <button
                  type="button"
                  aria-pressed={at === shown}
                  onClick={() => edit({ shown: at })}
                >
                  {shownBytes(words[at - 1]!)}
                </button>
              </td>
              <td>{shownBytes(words[at]!)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {2 * count < words.length && <small>and {words.length / 2 - count} more</small>}
    </Scroll>
  );
}

function NewFields({ draft: { words, shown }, edit }: FieldsProps) {
  const options = Array.from({ length: words.length / 2 }, (_, at) => {
    const name = shownBytes(words[2 * at]!);
    return [2 * at + 1, `Field ${at + 1} of ${words.length / 2}: ${name}`] as const;
  });
  const add = () => edit({ words: [...words, NOTHING, NOTHING], shown: words.length + 1 });
  const drop = () => edit({ words: words.toSpliced(shown - 1, 2), shown: Math.max(1, shown - 2) });
  return (
    <div class="toolbar entry-fields">
      <Select
        label="Field of the entry"
        value={shown}
        options={options}
        onChange={(next) => edit({ shown: next })}
      />
      <button type="button" onClick={add}>
        Add field
      </button>
      {words.length > 2 && (
        <button type="button" onClick={drop}>
          Remove field
        </button>
      )}
    </div>
  );
}

/** A name that one line of text cannot hold is read-only, so that no byte changes by accident. */
function Name({ name, onEdit }: { name: Bytes; onEdit: ((name: Bytes) => void) | null }) {
  const [typed, setTyped] = useState<{ name: Bytes; text: string } | null>(null);
  const text = typed?.name === name ? typed.text : editableText(name);
  const edit = (next: string): void => {
    const bytes = new TextEncoder().encode(next);
    setTyped({ name: bytes, text: next });
    onEdit?.(bytes);
  };
  if (text === null || text.includes('\n'))
    return <Line label="Name" text={shownBytes(name)} onInput={null} />;
  return <Line label="Name" text={text} onInput={onEdit && edit} />;
}

function Line(props: {
  label: string;
  text: string;
  hint?: string;
  onInput: ((text: string) => void) | null;
}) {
  const { label, text, hint = '', onInput } = props;
  return (
    <label class="field line">
      <span>{label}</span>
      <input
        class="mono grow"
        placeholder={hint}
        spellcheck={false}
        autocapitalize="off"
        readOnly={onInput === null}
        value={text}
        onInput={({ currentTarget }) => onInput?.(currentTarget.value)}
      />
    </label>
  );
}
