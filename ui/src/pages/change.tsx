/** A change of the members, while it lasts. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type {
  MemberState,
  MembersView,
  MemberView,
} from '../../../src/operator/membership/types.ts';
import type { ClusterView } from '../../../src/operator/status/types.ts';
import { callJson } from '../api.ts';
import { capital, count, duration, NONE, plural, size } from '../format.ts';
import { live } from '../live.ts';
import { Card, Head, Prose, Scroll } from '../parts/basics.tsx';

const ANSWER_WITHIN_MS = 8000;
const COLUMNS = ['Node', 'Address', 'Becomes', 'Step', 'Lag', 'Copied'];

const STEPS: Readonly<Record<MemberState, string>> = {
  active: 'Done',
  waiting: 'Added, and has not called yet',
  'catching-up': 'Copying the data',
  promoting: 'Getting its vote',
  demoting: 'Giving up its vote',
  moving: 'Moving to this address',
  leaving: 'Leaving',
};

/** Asks with each new view, unless the last question is still open. */
export function useMembers(view: ClusterView): MembersView | null {
  const [members, setMembers] = useState<MembersView | null>(null);
  const isAsking = useRef(false);
  useEffect(() => {
    if (isAsking.current) return;
    isAsking.current = true;
    const signal = AbortSignal.timeout(ANSWER_WITHIN_MS);
    void callJson<MembersView>('members', { url: live.get().url, signal })
      .catch(() => null)
      .then((answer) => {
        isAsking.current = false;
        setMembers(answer);
      });
  }, [view]);
  return members;
}

export function Change({ members: { members, survives, blocked } }: { members: MembersView }) {
  const margin = survives >= 0 && (
    <small>survives {survives === 0 ? 'no failure' : plural(survives, 'failure')} now</small>
  );
  return (
    <Card title="The members are changing" aside={margin}>
      <Scroll title="Table of changes">
        <table class="figures change">
          <Head columns={COLUMNS} />
          <tbody>
            {members
              .filter(({ state }) => state !== 'active')
              .map((member) => (
                <Row key={member.id} member={member} />
              ))}
          </tbody>
        </table>
      </Scroll>
      {blocked !== null && (
        <p class="hint">
          <b>Waiting:</b> <Prose text={`${capital(blocked)}.`} />
        </p>
      )}
    </Card>
  );
}

function Row({ member: { id, address, role, state, lag, progress } }: { member: MemberView }) {
  return (
    <tr>
      <th scope="row">{id}</th>
      <td class="mono">{address}</td>
      <td>{state === 'leaving' || state === 'moving' ? NONE : role}</td>
      <td>{STEPS[state]}</td>
      <td>{count(lag)}</td>
      <td>
        {progress === null || progress.bytesTotal === 0 ? (
          NONE
        ) : (
          <>
            <progress
              aria-label={`Data copied to node ${id}`}
              value={progress.bytesSent}
              max={progress.bytesTotal}
            />
            {size(progress.bytesSent)} of {size(progress.bytesTotal)}
            {progress.secondsLeft !== null && `, ${duration(1000 * progress.secondsLeft)} left`}
          </>
        )}
      </td>
    </tr>
  );
}
