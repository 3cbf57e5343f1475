/** An open Bloom filter. It cannot list its items, so the page has no editor. */
import { useEffect, useState } from 'preact/hooks';
import type { KeyFacts } from '../../../src/operator/collections/types.ts';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import { errorBodyOf } from '../api.ts';
import { duration } from '../format.ts';
import { Empty, Failure } from '../parts/basics.tsx';
import { kindOf, sizeText } from './collections/kinds.ts';
import { DeleteKey } from './delete-key.tsx';
import type { KeyViewProps } from './key-view.ts';
import { describe } from './store.ts';
import { useFollowing } from './use-following.ts';

export function Filter({ place, version, isWritable, onChange, onOtherType }: KeyViewProps) {
  const [state, setState] = useState<{ facts: KeyFacts | null } | ErrorBody | null>(null);
  const fetchKey = async (): Promise<() => void> => {
    const [facts = null] = await describe(place.db, [place.key]);
    const isOther = facts !== null && facts.type !== 'MBbloom--';
    return () => (isOther ? onOtherType(facts.type) : setState({ facts }));
  };
  const load = () =>
    fetchKey().then(
      (show) => show(),
      (error) => setState(errorBodyOf(error)),
    );
  useEffect(() => void load(), []);
  useFollowing(version, fetchKey);
  if (state === null) return <Empty title="Reading…" />;
  if ('code' in state) return <Failure error={state} />;
  const { facts } = state;
  if (facts === null) return <Empty title="The key was deleted or has expired" />;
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
      {isWritable && (
        <div class="toolbar actions">
          <DeleteKey place={place} revision={facts.revision} onChange={onChange} onKept={load} />
        </div>
      )}
    </>
  );
}
