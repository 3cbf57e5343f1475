/** The settings of eviction, and how well the cache works. */

import { shareOf } from '../../../src/core/capacity.ts';
import { FILL_WARNING, fillText } from '../../../src/operator/health/fill-texts.ts';
import { firstLimitOf } from '../../../src/operator/status/capacity-texts.ts';
import type {
  ClusterView,
  EvictionStatus,
  SettingsStatus,
} from '../../../src/operator/status/types.ts';
import { percentText } from '../../../src/operator/usage/survey.ts';
import { compact, count, duration, NONE, plural, size } from '../format.ts';
import { shownKey, typedKey } from '../keys/names.ts';
import { Card } from '../parts/basics.tsx';
import { useEarlier } from '../use-earlier.ts';

const RECENT_MS = 60_000;

const sum = (values: readonly number[]): number => values.reduce((all, one) => all + one, 0);

/** Since `before`, or since the nodes started. A restart or a new leader has other counters. */
function countsOf({ nodes, groups }: ClusterView, before: ClusterView | null) {
  const rise = (now = 0, then?: number): number =>
    before === null ? now : Math.max(0, now - (then ?? now));
  const reads = (name: 'hits' | 'misses'): number[] =>
    nodes.map(({ node, figures }) =>
      rise(figures?.[name], before?.nodes.find((it) => it.node === node)?.figures?.[name]),
    );
  const evicted = groups.map(({ group, term, evictedKeys }) => {
    const earlier = before?.groups.find((it) => it.group === group && it.term === term);
    return rise(evictedKeys, earlier?.evictedKeys);
  });
  return { hits: sum(reads('hits')), misses: sum(reads('misses')), evicted: sum(evicted) };
}

/** The most that the whole cluster stores. */
const limitOf = ({ quota, groups, eviction }: SettingsStatus): number =>
  Math.min(eviction?.maxmemory || Number.POSITIVE_INFINITY, quota * groups);

export const storedBytes = ({ placement }: ClusterView): number =>
  sum(placement?.groups.map(({ bytes }) => bytes) ?? []);

/** How close the cluster is to refusing writes, by the limit that comes first. */
export function Fill({ view }: { view: ClusterView }) {
  const limit = firstLimitOf(view);
  if (limit === null) return <>{NONE}</>;
  const fill = shareOf(limit);
  return (
    <>
      <span>
        {limit.name} {fillText(fill)} full
      </span>{' '}
      <progress class={fill > FILL_WARNING ? 'high' : ''} aria-label="Fill" value={fill} max={1} />
    </>
  );
}

const ratioText = ({ hits, misses }: { hits: number; misses: number }): string =>
  hits + misses === 0 ? NONE : `${((100 * hits) / (hits + misses)).toFixed(1)} %`;

export function Cache({ view }: { view: ClusterView }) {
  const earlier = useEarlier(view, RECENT_MS);
  const { settings } = view;
  if (settings?.eviction === undefined) return null;
  const { maxmemory, cacheSize, policy } = settings.eviction;
  const limit = limitOf(settings);
  const used = storedBytes(view);
  const all = countsOf(view, null);
  const recent = earlier && { ...countsOf(view, earlier.value), ms: earlier.ageMs };
  const last = recent && `in the last ${duration(recent.ms)}`;
  return (
    <Card title="Eviction and hits" aside={<small>of the whole cluster</small>}>
      <div class="columns cache">
        <dl class="facts">
          <dt>Policy</dt>
          <dd>
            <code>{policy}</code>
          </dd>
          <dt>Limit</dt>
          <dd>
            {size(limit)} <small>{limit === maxmemory ? 'maxmemory' : 'the quota'}</small>
          </dd>
          {cacheSize !== undefined && (
            <>
              <dt>Cache size</dt>
              <dd>{size(cacheSize)}</dd>
            </>
          )}
          <dt>May evict</dt>
          <dd>
            <Scope eviction={settings.eviction} />
          </dd>
        </dl>
        <dl class="facts">
          <dt>Limit used</dt>
          <dd class="meter">
            {percentText(used, limit)} <progress aria-label="Limit used" value={used} max={limit} />
          </dd>
          <dt>Fill</dt>
          <dd class="meter">
            <Fill view={view} />
          </dd>
          <dt>Hit ratio</dt>
          <dd>
            <b>{ratioText(all)}</b> of {plural(all.hits + all.misses, 'read')}{' '}
            {recent && recent.hits + recent.misses > 0 && (
              <small>{`${ratioText(recent)} ${last}`}</small>
            )}
          </dd>
          <dt>Evicted keys</dt>
          <dd>
            <b>{count(all.evicted)}</b>{' '}
            {recent && recent.evicted > 0 && (
              <small>{`${compact((1000 * recent.evicted) / recent.ms)} a second ${last}`}</small>
            )}
          </dd>
        </dl>
      </div>
      <p class="hint">
        The fill is that of the first limit. It leaves out what can be evicted or compacted, and
        writes fail at 100 %. The counts start with the nodes. <code>kv config set</code> changes{' '}
        <code>cache-size</code>, and <code>maxmemory</code> and its <code>-policy</code>,{' '}
        <code>-prefixes</code> and <code>-databases</code>.
      </p>
    </Card>
  );
}

function Scope({ eviction: { policy, prefixes, databases } }: { eviction: EvictionStatus }) {
  if (policy === 'noeviction') return <>nothing: a full store refuses writes</>;
  const keys = policy.startsWith('volatile') ? 'keys that expire' : 'keys';
  return (
    <>
      {prefixes.length + databases.length === 0 ? `all ${keys}` : keys}
      {prefixes.length > 0 && ' with the prefix '}
      {prefixes.map((prefix, at) => (
        <span key={prefix}>
          {at > 0 && ' or '}
          <code>{shownKey(typedKey(prefix))}</code>
        </span>
      ))}
      {databases.length > 0 && ` in database ${databases.join(' or ')}`}
    </>
  );
}
