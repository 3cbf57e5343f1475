/** Renames or copies the open key. */
import { useState } from 'preact/hooks';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import { errorBodyOf } from '../api.ts';
import { Failure } from '../parts/basics.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { replaceQuery } from '../route.ts';
import { plainKey, shownKey, typedKey } from './names.ts';
import { copy, type Place } from './store.ts';
import { hasEdits, moveEdits } from './unsaved.ts';
import { useWritable } from './writable.ts';

const WORDS = { rename: 'Rename', copy: 'Copy' } as const;
const UNSAVED = {
  rename: 'Your unsaved edit stays open under the new name.',
  copy: 'Your unsaved edit is not copied. It stays with this key.',
};

interface CopyProps {
  readonly place: Place;
  readonly onChange: (key: string, exists: boolean) => void;
}

export function CopyButtons(props: CopyProps) {
  const [op, setOp] = useState<keyof typeof WORDS | null>(null);
  const { hasAny, hasKey } = useWritable(props.place.db);
  const isOffered = { rename: hasKey(props.place.key), copy: hasAny };
  return (
    <>
      {(['rename', 'copy'] as const)
        .filter((each) => isOffered[each])
        .map((each) => (
          <button key={each} type="button" onClick={() => setOp(each)}>
            {WORDS[each]}
          </button>
        ))}
      {op !== null && <NameForm {...props} op={op} onClose={() => setOp(null)} />}
    </>
  );
}

function NameForm(props: CopyProps & { op: keyof typeof WORDS; onClose: () => void }) {
  const { place, op, onChange, onClose } = props;
  const before = plainKey(place.key);
  const [typed, setTyped] = useState(before);
  const [error, setError] = useState<ErrorBody | null>(null);
  const [isBusy, setBusy] = useState(false);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    const to = typedKey(typed);
    setBusy(true);
    try {
      await copy(op, place, to);
      if (op === 'rename') {
        moveEdits(place, { ...place, key: to });
        onChange(place.key, false);
      }
      onChange(to, true);
      replaceQuery({ key: to });
    } catch (failure) {
      const body = errorBodyOf(failure);
      const isTaken = body.code === 'CONDITION_FAILED';
      setError(isTaken ? { ...body, remedy: 'Choose another name, or delete one of them.' } : body);
    }
    setBusy(false);
  };
  return (
    <Dialog title={`${WORDS[op]} this key`} onCancel={onClose}>
      <form onSubmit={submit}>
        <p class="mono">{shownKey(place.key)}</p>
        <input
          class="mono wide"
          aria-label="New name"
          spellcheck={false}
          autocapitalize="off"
          value={typed}
          onInput={({ currentTarget }) => setTyped(currentTarget.value)}
        />
        <p class="hint">
          It takes the stored value and its expiry along, and replaces no other key.
          {hasEdits(place) && ` ${UNSAVED[op]}`}
        </p>
        {error !== null && <Failure error={error} />}
        <div class="toolbar">
          <button type="button" onClick={onClose}>
            Cancel
          </button>
          <button
            type="submit"
            class="primary"
            disabled={isBusy || typed === before || typed === ''}
          >
            {WORDS[op]} the key
          </button>
        </div>
      </form>
    </Dialog>
  );
}
