/** The key that is open, or a new one: its name, and the editor for its type. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { KeyType } from '../../../src/runtime/api/collections/types.ts';
import { Select } from '../parts/basics.tsx';
import { linkWith } from '../route.ts';
import { Collection } from './collections/collection.tsx';
import { ElementForm } from './collections/form.tsx';
import { KINDS } from './collections/kinds.ts';
import { Editor } from './editor.tsx';
import { plainKey, shownKey, typedKey } from './names.ts';

const TYPES = Object.entries(KINDS).map(([type, { title }]) => [type as KeyType, title] as const);

interface OpenKeyProps {
  readonly db: number;
  /** Null: a new key, which the user names. */
  readonly name: string | null;
  readonly prefix: string;
  /** False below feature level 4. */
  readonly hasCollections: boolean;
  readonly onChange: (key: string, exists: boolean) => void;
}

export function OpenKey({ db, name, prefix, hasCollections, onChange }: OpenKeyProps) {
  const [typed, setTyped] = useState(plainKey(prefix));
  const [type, setType] = useState<KeyType>('string');
  const [isCollection, setCollection] = useState(false);
  const place = { db, key: name ?? typedKey(typed) };
  const canSave = name !== null || typed !== '';
  const nameField = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => nameField.current?.focus(), [name]);
  return (
    <>
      <div class="editor-head">
        {name === null ? (
          <input
            ref={nameField}
            class="mono grow"
            aria-label="Name of the new key"
            placeholder="Name of the new key"
            spellcheck={false}
            value={typed}
            onInput={({ currentTarget }) => setTyped(currentTarget.value)}
          />
        ) : (
          <h2 class="mono">{shownKey(name)}</h2>
        )}
        {name === null && hasCollections && (
          <Select label="Type" value={type} options={TYPES} onChange={setType} />
        )}
        <a class="button" href={linkWith({ key: null, new: null })}>
          Close
        </a>
      </div>
      {isCollection && (
        <Collection place={place} onChange={onChange} onString={() => setCollection(false)} />
      )}
      {!isCollection && type === 'string' && (
        <Editor
          place={place}
          isNew={name === null}
          canSave={canSave}
          onChange={onChange}
          onCollection={() => setCollection(true)}
        />
      )}
      {type !== 'string' && (
        <ElementForm
          key={type}
          place={place}
          subject={{ kind: 'key', type, canSave }}
          onSaved={() => {
            onChange(place.key, true);
            location.replace(linkWith({ key: place.key, new: null }));
          }}
        />
      )}
    </>
  );
}
