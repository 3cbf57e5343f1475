/** A move of a group, and healing, while there is something to say. */
import { healingText, movesLeftText, moveText } from '../../../src/operator/groups/texts.ts';
import { troublesOf } from '../../../src/operator/groups/troubles.ts';
import type { GroupsView, Moves } from '../../../src/operator/groups/types.ts';
import { capital, size } from '../format.ts';
import { Card, Notice } from '../parts/basics.tsx';

const TITLES = {
  GROUP_UNAVAILABLE: 'Some keys are not served',
  HEALING_STOPPED: 'Healing needs an operator',
  PLACEMENT_BLOCKED: 'Groups lack a place',
} as const;

export function Moving({ placement }: { placement: GroupsView }) {
  const troubles = troublesOf(placement);
  const isNoted =
    ['waiting', 'paused'].includes(placement.healing) &&
    !troubles.some(({ code }) => code === 'HEALING_STOPPED');
  return (
    <>
      {troubles.map(({ code, severity, detail }) => (
        <Notice
          key={code}
          tone={severity === 'error' ? 'bad' : 'warn'}
          title={TITLES[code]}
          code={code}
        >
          {capital(detail)}.
        </Notice>
      ))}
      {isNoted && (
        <Notice tone="warn" title="Healing">
          {capital(healingText(placement))}.
        </Notice>
      )}
      <MoveCard {...placement} />
    </>
  );
}

export function MoveCard({ move, movesLeft }: Moves) {
  if (move === null && movesLeft === 0) return null;
  const isCopying = move?.step === 'copying';
  return (
    <Card title="Groups are moving" aside={<small>{movesLeftText(movesLeft)}</small>}>
      <p>{move === null ? 'The next move has not started yet' : capital(moveText(move))}.</p>
      {move !== null && (
        <p class="move">
          <progress
            aria-label={`Data of group ${move.group} copied`}
            value={isCopying ? move.bytesSent : 1}
            max={isCopying ? Math.max(1, move.bytesTotal) : 1}
          />
          <small>
            {isCopying
              ? `${size(move.bytesSent)} of ${size(move.bytesTotal)} copied`
              : 'changing the voters'}
          </small>
        </p>
      )}
    </Card>
  );
}
