/** An open lease. Only its holder changes it, so the page has no editor. */
import { useEffect, useState } from 'preact/hooks';
import type { KeyFacts } from '../../../src/operator/collections/types.ts';
import { decodeKey } from '../../../src/operator/http/key-text.ts';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import { printable } from '../../../src/terminal/quoting.ts';
import { errorBodyOf } from '../api.ts';
import { count, duration, NONE } from '../format.ts';
import { Empty, Failure } from '../parts/basics.tsx';
import { describe, type Place } from './store.ts';

const REFRESH_MS = 1000;

const shown = (text: string): string => printable(decodeKey(text)) || NONE;

export function Lease({ place: { db, key } }: { place: Place }) {
  const [state, setState] = useState<{ facts: KeyFacts | null } | ErrorBody | null>(null);
  useEffect(() => {
    const read = () =>
      describe(db, [key]).then(
        ([facts = null]) => setState({ facts }),
        (error) => setState(errorBodyOf(error)),
      );
    const timer = setTimeout(read, state === null ? 0 : REFRESH_MS);
    return () => clearTimeout(timer);
  }, [state]);
  if (state === null) return <Empty title="Reading…" />;
  if ('code' in state) return <Failure error={state} />;
  if (state.facts?.lease === undefined) return <Empty title="The lease has ended" />;
  const { lease, ttlMs, size } = state.facts;
  return (
    <>
      <small role="status">Lease</small>
      <dl class="facts">
        <dt>Token</dt>
        <dd class="mono">{lease.token}</dd>
        <dt>Owner</dt>
        <dd class="mono">{shown(lease.owner)}</dd>
        <dt>Value</dt>
        <dd class="mono">{shown(lease.value)}</dd>
        <dt>Time to live</dt>
        <dd>{ttlMs === null ? NONE : duration(ttlMs)}</dd>
        <dt>Attached keys</dt>
        <dd>{count(size)}</dd>
      </dl>
      <p class="hint">
        <code>LEASE REVOKE</code> in the console ends it, and deletes its keys.
      </p>
    </>
  );
}
