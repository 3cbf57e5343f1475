/** Deletes the open key, of any type. If it has changed since the user saw it, it asks once more. */
import { useState } from 'preact/hooks';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import { errorBodyOf } from '../api.ts';
import { Failure } from '../parts/basics.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { replaceQuery } from '../route.ts';
import { DeleteButton } from './controls.tsx';
import { shownKey } from './names.ts';
import { type Place, remove } from './store.ts';
import { forgetEdits } from './unsaved.ts';

interface DeleteKeyProps {
  readonly place: Place;
  /** The revision that the page shows. */
  readonly revision: number;
  /** What goes with it, such as `its 3 fields`. */
  readonly along?: string;
  readonly onChange: (key: string, exists: boolean) => void;
  /** The user keeps a key that has changed, and should see it as it is now. */
  readonly onKept: () => void;
}

export function DeleteKey({ place, revision, along = '', onChange, onKept }: DeleteKeyProps) {
  const [obstacle, setObstacle] = useState<'changed' | ErrorBody | null>(null);
  const erase = async (expected: number | null): Promise<void> => {
    const outcome = await remove(place, expected).catch(errorBodyOf);
    if (outcome !== true) return setObstacle(outcome === false ? 'changed' : outcome);
    forgetEdits(place);
    onChange(place.key, false);
    replaceQuery({ key: null });
  };
  const close = (): void => {
    setObstacle(null);
    if (obstacle === 'changed') onKept();
  };
  const name = shownKey(place.key);
  const isChanged = obstacle === 'changed';
  return (
    <>
      <DeleteButton what="key" name={name} along={along} onDelete={() => erase(revision)} />
      {obstacle !== null && (
        <Dialog
          title={isChanged ? 'The key was not deleted' : 'The deletion was not confirmed'}
          onCancel={close}
        >
          <p class="mono">{name}</p>
          {isChanged ? (
            <small>
              It has changed since you opened it, so it holds data that you have not seen.
            </small>
          ) : (
            <Failure error={obstacle} />
          )}
          <div class="toolbar">
            <button type="button" onClick={close}>
              {isChanged ? 'Keep it' : 'Close'}
            </button>
            {isChanged && (
              <button type="button" class="danger" onClick={() => erase(null)}>
                Delete it anyway
              </button>
            )}
          </div>
        </Dialog>
      )}
    </>
  );
}
