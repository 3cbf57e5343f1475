/** Are my backups current? A backup is as old as its oldest group. */

import type { ClusterFetches, GroupFetches } from '../../../src/operator/backup/types.ts';
import type { ClusterView } from '../../../src/operator/status/types.ts';
import { capital, duration, nodeList } from '../format.ts';
import { live } from '../live.ts';
import { Card } from '../parts/basics.tsx';
import { useAnswer } from '../use-answer.ts';

const EVERY_MS = 5000;
/** A reader of the log hears from its node every second. */
const FOLLOWED_WITHIN_MS = 10_000;
/** A day, and an hour to spare. */
const DAILY_MS = 25 * 3_600_000;

type Age = 'snapshotAgeMs' | 'logAgeMs';

/** Null: some group was not fetched. */
function oldest(groups: readonly GroupFetches[], age: Age): number | null {
  const ages = groups.map((group) => group[age] ?? Number.POSITIVE_INFINITY);
  return ages.length > 0 && ages.every(Number.isFinite) ? Math.max(...ages) : null;
}

function ageText(groups: readonly GroupFetches[], age: Age): string {
  const ms = oldest(groups, age);
  if (ms !== null) return `${duration(ms)} ago`;
  const missing = groups.filter((group) => group[age] === null).map(({ group }) => group);
  if (missing.length === groups.length) return 'not fetched';
  return `not fetched for ${missing.length === 1 ? 'group' : 'groups'} ${missing.join(', ')}`;
}

function verdictOf(groups: readonly GroupFetches[]): readonly [tone: string, text: string] {
  const [snapshot, log] = [oldest(groups, 'snapshotAgeMs'), oldest(groups, 'logAgeMs')];
  if (log !== null && log < FOLLOWED_WITHIN_MS) return ['good', 'Current'];
  if (snapshot === null && log === null) return ['idle', 'None seen'];
  const ms = Math.min(snapshot ?? log!, log ?? snapshot!);
  // A reader of the log that has gone is a fault, however lately.
  return [log === null && ms < DAILY_MS ? 'good' : 'warn', `${duration(ms)} old`];
}

export function Backups({ view }: { view: ClusterView }) {
  const { body } = useAnswer<ClusterFetches>('cluster/fetches', EVERY_MS, live.get().url);
  // An error here is one of the whole page, which shows it.
  if (body === null) return null;
  const { groups, silent } = body;
  const [tone, text] = verdictOf(groups);
  const uptimes = view.nodes.flatMap(({ figures }) => figures?.uptimeMs ?? []);
  return (
    <Card title="Backups" aside={<span class={`status ${tone}`}>{text}</span>}>
      <dl class="facts">
        <dt>Last snapshot</dt>
        <dd>{ageText(groups, 'snapshotAgeMs')}</dd>
        <dt>Log up to</dt>
        <dd>{ageText(groups, 'logAgeMs')}</dd>
      </dl>
      <p class="hint">
        This is what the nodes have sent to <code>kv backup</code> since they started, the last of
        them {duration(Math.min(...uptimes))} ago.{' '}
        {silent.length > 0 && `${capital(nodeList(silent))} did not answer. `}
        <code>kv backup verify</code> checks what the archive holds.
      </p>
    </Card>
  );
}
