/** What fills the store? */

import { DATABASES } from '../../../src/core/types.ts';
import { typesOf } from '../../../src/operator/usage/sums.ts';
import { measureOf, percentText, type Survey } from '../../../src/operator/usage/survey.ts';
import type { Measure } from '../../../src/operator/usage/types.ts';
import type { Me } from '../../../src/operator/users/types.ts';
import { clock, compact, count, size } from '../format.ts';
import { kindOf, typeName } from '../keys/collections/kinds.ts';
import { branchesOf, canonicalKey, shownKey } from '../keys/names.ts';
import { ReadableKeys, useReadable } from '../keys/readable.tsx';
import { me } from '../login.ts';
import type { PageProps } from '../page-props.ts';
import { Card, Empty, Failure, Legend, Segments, Select, Tile } from '../parts/basics.tsx';
import { linkWith } from '../route.ts';
import { useShared } from '../shared-value.ts';
import { Cache, storedBytes } from './cache.tsx';
import { NodeCapacity } from './capacity.tsx';
import { NodeMemory } from './nodes.tsx';
import { Redelivery } from './redelivery.tsx';
import { LargestKeys, Prefixes, SearchIndexes } from './tables.tsx';
import { colourOf, Treemap } from './treemap.tsx';
import { useSurvey } from './use-survey.ts';

const DATABASE_OPTIONS = [
  [null, 'All databases'] as const,
  ...Array.from({ length: DATABASES }, (_, db) => [db, `Database ${db}`] as const),
];

const MEASURES: readonly (readonly [Measure, string])[] = [
  ['memoryBytes', 'By memory'],
  ['bytes', 'By size'],
];

/** By default: the first prefix that the user may read, which for most is all keys everywhere. */
function scopeOf(query: URLSearchParams, { readable }: Me) {
  const prefixes = readable.filter(({ isPrefix }) => isPrefix);
  const first = prefixes.find(({ db }) => db === null) ?? prefixes[0];
  const asked = query.get('db');
  const db = asked ? Math.max(0, Math.min(DATABASES - 1, Number(asked) | 0)) : (first?.db ?? null);
  const by = MEASURES.find(([measure]) => measure === query.get('by'))?.[0] ?? null;
  return { db, by, prefix: canonicalKey(query.get('prefix') ?? first?.name ?? '') };
}

export function MemoryPage({ view, query }: PageProps) {
  const who = useShared(me);
  const scope = who === null || who === 'nobody' ? null : scopeOf(query, who);
  const { db = null, prefix = '' } = scope ?? {};
  const readable = useReadable(db ?? 0)?.filter(({ isPrefix }) => isPrefix);
  const reading = useSurvey(scope, measureOf(view));
  const { survey, error } = reading;
  const choose = (next: number | null): void => {
    location.hash = linkWith({ db: next === null ? null : `${next}`, prefix });
  };
  return (
    <>
      <div class="toolbar">
        <Select label="Database" value={db} options={DATABASE_OPTIONS} onChange={choose} />
        <Segments
          label="Ranking"
          value={survey?.by ?? scope?.by ?? measureOf(view)}
          options={MEASURES}
          onChange={(by) => location.assign(linkWith({ by }))}
        />
        <Path prefix={prefix} />
        <Progress reading={reading} />
      </div>
      {readable !== undefined && <ReadableKeys readable={readable} listed={null} />}
      {error !== null && <Failure error={error} />}
      {survey === null && error === null && <Empty title="Reading the keys…" />}
      {survey !== null && <Findings survey={survey} stored={storedBytes(view)} />}
      <NodeCapacity view={view} />
      <Cache view={view} />
      <Redelivery view={view} />
      <NodeMemory view={view} />
    </>
  );
}

function Path({ prefix }: { prefix: string }) {
  const { path } = branchesOf(prefix, []);
  const rest = prefix.slice(path.at(-1)?.prefix.length ?? 0);
  const steps = [{ prefix: '', name: '' }, ...path, ...(rest ? [{ prefix, name: rest }] : [])];
  return (
    <ol class="path grow" aria-label="Prefix">
      {steps.map((step) => {
        const name = step.prefix === '' ? 'all keys' : shownKey(step.name);
        return (
          <li key={step.prefix} class="mono">
            {step.prefix === prefix ? name : <a href={linkWith({ prefix: step.prefix })}>{name}</a>}
          </li>
        );
      })}
    </ol>
  );
}

function Progress({ reading }: { reading: ReturnType<typeof useSurvey> }) {
  const { survey, error, time, isRunning, stop, goOn, restart } = reading;
  const covered = survey?.covered ?? 0;
  const sample = `Estimated from a sample: ${percentText(covered, 1)} of the keys`;
  return (
    <div class="toolbar sampling">
      {survey !== null && (
        <small role={isRunning ? undefined : 'status'}>
          {covered === 1 ? `All keys were read, at ${clock(time)}` : sample}
        </small>
      )}
      {covered < 1 && error === null && <progress aria-label="Keys read" value={covered} />}
      {!isRunning && covered > 0 && covered < 1 && error === null && (
        <button type="button" onClick={goOn}>
          Read more
        </button>
      )}
      <button type="button" onClick={isRunning ? stop : restart}>
        {isRunning ? 'Stop' : 'Refresh'}
      </button>
    </div>
  );
}

function Findings({ survey, stored }: { survey: Survey; stored: number }) {
  const { covered, by, total, trees, largest, indexes, otherBytes } = survey;
  const ofIndexes = indexes.bytes > 0 ? ` Search indexes take ${size(indexes.bytes)}.` : '';
  const others = `etcd's keys, scripts and the cluster's own records take ${size(otherBytes)}.${ofIndexes}`;
  if (trees.length === 0) {
    const title = covered === 1 ? 'There are no keys here' : 'No keys were found so far';
    return (
      <div class="card">
        <Empty title={title}>{otherBytes > 0 ? others : undefined}</Empty>
      </div>
    );
  }
  const about = covered === 1 ? '' : '≈ ';
  const types = typesOf({ ...total, db: 0, prefix: '' }).map(
    ([type, bytes]) =>
      [colourOf(type), `${kindOf(type).title} ${percentText(bytes, total.bytes)}`] as const,
  );
  return (
    <>
      <div class="tiles">
        <Tile title="Size" value={about + size(total.bytes)}>
          of {size(stored)} in the store, and {size(total.memoryBytes)} in memory
        </Tile>
        <Tile title="Keys" value={covered === 1 ? count(total.keys) : about + compact(total.keys)}>
          {size(total.bytes / total.keys)} on average
        </Tile>
        <Tile title="Without expiry" value={percentText(total.lastingBytes, total.bytes)}>
          {size(total.lastingBytes)} stay until deleted
        </Tile>
        <Tile
          title={by === 'bytes' ? 'Largest key' : 'Largest key in memory'}
          value={size(largest[0]![by])}
        >
          {covered === 1 ? `a ${typeName(largest[0]!.type)}` : 'in the sample'}
        </Tile>
      </div>
      <Card
        title={`${by === 'bytes' ? 'Size' : 'Memory'} by prefix and type`}
        aside={<small>Choose a prefix to look inside</small>}
      >
        <Treemap survey={survey} />
        <Legend items={types} />
        {otherBytes > 0 && <p class="hint">Beside these, {others}</p>}
      </Card>
      <div class="columns memory-tables">
        <Prefixes survey={survey} />
        <LargestKeys survey={survey} />
        <SearchIndexes survey={survey} />
      </div>
    </>
  );
}
