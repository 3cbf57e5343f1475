/** The key that is open, or a new one: its name, and the editor for its type. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import {
  COLLECTION_TYPES,
  isCollection,
  type KeyFacts,
} from '../../../src/operator/collections/types.ts';
import { Select } from '../parts/basics.tsx';
import { linkWith } from '../route.ts';
import { Collection } from './collections/collection.tsx';
import { ElementForm } from './collections/form.tsx';
import { KINDS } from './collections/kinds.ts';
import { CopyButtons } from './copy-key.tsx';
import { Editor } from './editor.tsx';
import { Filter } from './filter.tsx';
import { Lease } from './lease.tsx';
import { plainKey, shownKey, typedKey } from './names.ts';
import { forgetNewKey } from './unsaved.ts';
import { useWritable } from './writable.ts';

const TYPES = (['string', ...COLLECTION_TYPES, 'ReJSON-RL'] as const).map(
  (type) => [type, KINDS[type].title] as const,
);

interface OpenKeyProps {
  readonly db: number;
  /** Null: a new key, which the user names. */
  readonly name: string | null;
  readonly prefix: string;
  readonly version: number;
  readonly onChange: (key: string, exists: boolean) => void;
}

export function OpenKey({ db, name, prefix, version, onChange }: OpenKeyProps) {
  const [typed, setTyped] = useState(plainKey(prefix));
  // A stored key counts as a string until reading it shows another type.
  const [type, setType] = useState<KeyFacts['type']>('string');
  const place = { db, key: name ?? typedKey(typed) };
  const canSave = name !== null || typed !== '';
  const writable = useWritable(db);
  // The node judges a new key's name when it is saved.
  const isWritable = name === null || writable.hasKey(name);
  const shared = { place, version, isWritable, onChange, onOtherType: setType };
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
        {name === null && (
          <Select<KeyFacts['type']> label="Type" value={type} options={TYPES} onChange={setType} />
        )}
        {name !== null && type !== 'lease' && <CopyButtons place={place} onChange={onChange} />}
        <a class="button" href={linkWith({ key: null, new: null })}>
          Close
        </a>
      </div>
      {type === 'lease' && <Lease place={place} />}
      {type === 'MBbloom--' && <Filter {...shared} />}
      {name !== null && isCollection(type) && <Collection {...shared} />}
      {(type === 'string' || type === 'ReJSON-RL') && (
        <Editor
          key={type}
          {...shared}
          place={{ ...place, isDocument: type !== 'string' }}
          isNew={name === null}
          canSave={canSave}
        />
      )}
      {name === null && isCollection(type) && (
        <ElementForm
          key={type}
          place={place}
          isWritable
          subject={{ kind: 'key', type, canSave }}
          onSaved={() => {
            forgetNewKey(db);
            onChange(place.key, true);
            location.replace(linkWith({ key: place.key, new: null }));
          }}
        />
      )}
    </>
  );
}
