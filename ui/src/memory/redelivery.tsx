/** The popped elements that the cluster holds until their replies have arrived. */
import type { ClusterView } from '../../../src/operator/status/types.ts';
import { count } from '../format.ts';
import { shownKey, typedKey } from '../keys/names.ts';
import { Card } from '../parts/basics.tsx';

export function Redelivery({ view: { settings, groups } }: { view: ClusterView }) {
  const prefixes = settings?.redeliverPrefixes ?? [];
  const held = groups.reduce((sum, group) => sum + (group.heldElements ?? 0), 0);
  const returned = groups.reduce((sum, group) => sum + (group.returnedElements ?? 0), 0);
  if (prefixes.length === 0 && held + returned === 0) return null;
  return (
    <Card title="Popped elements" aside={<small>of the whole cluster</small>}>
      <dl class="facts">
        <dt>Setting</dt>
        <dd>
          {prefixes.length === 0 && 'blocking pops and job queues'}
          {prefixes.map((prefix) => (
            <span key={prefix}>
              <code>{shownKey(typedKey(prefix))}</code>{' '}
            </span>
          ))}
        </dd>
        <dt>Under way</dt>
        <dd>
          <b>{count(held)}</b>
        </dd>
        <dt>Put back</dt>
        <dd>
          <b>{count(returned)}</b>
        </dd>
      </dl>
      <p class="hint">
        An element is under way until its reply has reached the client. It is put back if the
        connection or its node fails before that. That count starts with the leaders' nodes.{' '}
        <code>kv config set</code> changes <code>redeliver-prefixes</code>.
      </p>
    </Card>
  );
}
