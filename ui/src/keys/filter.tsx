/** An open Bloom filter. It cannot list its items, so the page has no editor. */
import { useEffect, useState } from 'preact/hooks';
import type { KeyFacts } from '../../../src/operator/collections/types.ts';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import { errorBodyOf } from '../api.ts';
import { duration } from '../format.ts';
import { Empty, Failure } from '../parts/basics.tsx';
import { replaceQuery } from '../route.ts';
import { kindOf, sizeText } from './collections/kinds.ts';
import { DeleteButton } from './controls.tsx';
import { shownKey } from './names.ts';
import { describe, type Place, removeUnchanged } from './store.ts';

export function Filter(props: { place: Place; onChange: (key: string, exists: boolean) => void }) {
  const { place, onChange } = props;
  const [state, setState] = useState<{ facts: KeyFacts | null } | ErrorBody | null>(null);
  const fail = (error: unknown): void => setState(errorBodyOf(error));
  useEffect(() => {
    describe(place.db, [place.key]).then(([facts = null]) => setState({ facts }), fail);
  }, []);
  if (state === null) return <Empty title="Reading…" />;
  if ('code' in state) return <Failure error={state} />;
  const { facts } = state;
  if (facts === null) return <Empty title="The key was deleted or has expired" />;
  const erase = () =>
    removeUnchanged(place, facts.revision).then(() => {
      onChange(place.key, false);
      replaceQuery({ key: null });
    }, fail);
  return (
    <>
      <small role="status">
        {kindOf(facts.type).title} · {sizeText(facts)}
        {facts.ttlMs !== null && ` · expires in ${duration(facts.ttlMs)}`}
      </small>
      <p class="hint">
        A filter cannot list its items. In the console, <code>BF.EXISTS</code> tests one, and{' '}
        <code>BF.INFO</code> shows the capacity.
      </p>
      <div class="toolbar actions">
        <DeleteButton what="key" name={shownKey(place.key)} onDelete={erase} />
      </div>
    </>
  );
}
