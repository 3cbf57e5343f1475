/** Moves a cursor over a recording, and shows the cluster at the cursor. */
import { useLayoutEffect, useState } from 'preact/hooks';
import { Card, Select } from '../parts/basics.tsx';
import { Icon, type IconName } from '../parts/icon.tsx';
import { replaceQuery } from '../route.ts';
import { Logs, Scene, Story } from './moment.tsx';
import { indexAt, type Recording } from './recording.ts';
import { Messages, Timeline } from './timeline.tsx';

const SPEEDS = [0.01, 0.05, 0.25, 1, 5].map((speed) => [speed, `${speed}× speed`] as const);
/** The resolution of simulated time. */
const MICROSECOND = 0.001;

export function Player({ recording, query }: { recording: Recording; query: URLSearchParams }) {
  const { report, story, flights, groupCount, order } = recording;
  const end = report.simulatedMs + 1;
  const linked = Number(query.get('at') ?? Number.NaN);
  const start = report.verdict === 'violation' ? end : 0;
  const [time, setTime] = useState(linked >= 0 ? Math.min(linked, end) : start);
  const [speed, setSpeed] = useState(0.25);
  const [isPlaying, setPlaying] = useState(
    time === 0 && !matchMedia('(prefers-reduced-motion)').matches,
  );
  const isMoving = isPlaying && time < end;
  // A deferred effect would let the cursor move one more frame after a pause.
  useLayoutEffect(() => {
    if (!isMoving) return;
    let before = performance.now();
    let frame = requestAnimationFrame(function advance() {
      // A hidden tab gets no frames. It continues where it was.
      const elapsed = Math.min(performance.now() - before, 200);
      before = performance.now();
      setTime((old) => Math.min(end, old + elapsed * speed));
      frame = requestAnimationFrame(advance);
    });
    return () => cancelAnimationFrame(frame);
  }, [isMoving, speed]);
  const seek = (to: number): void => {
    setPlaying(false);
    setTime(to);
  };
  const play = (): void => {
    if (time >= end) setTime(0);
    setPlaying(!isMoving);
  };
  const back = (items: readonly { time: number }[]) => () =>
    seek(items[indexAt(items, time - MICROSECOND / 2)]?.time ?? 0);
  const forward = (items: readonly { time: number }[]) => () =>
    seek(items[indexAt(items, time) + 1]?.time ?? end);
  const link = (changes: Record<string, string>): void =>
    replaceQuery({ ...Object.fromEntries(query), ...changes });
  const groups = Array.from(
    { length: groupCount },
    (_, group) => [group, `Group ${group}`] as const,
  );
  return (
    <>
      <section class="card" aria-label="Time line">
        <div class="toolbar transport">
          <Step icon="first" label="Previous event" onClick={back(story)} />
          <Step icon="back" label="Previous message" onClick={back(flights)} />
          <Step
            icon={isMoving ? 'pause' : 'play'}
            label={isMoving ? 'Pause' : 'Play'}
            onClick={play}
            isMain
          />
          <Step icon="forward" label="Next message" onClick={forward(flights)} />
          <Step icon="last" label="Next event" onClick={forward(story)} />
          <span class="mono now grow" role="timer">
            {(time / 1000).toFixed(3)} s
          </span>
          {groupCount > 1 && (
            <Select
              label="Group"
              value={order.group}
              options={groups}
              onChange={(group) => link({ group: `${group}`, at: `${time}` })}
            />
          )}
          <Select label="Speed" value={speed} options={SPEEDS} onChange={setSpeed} />
          <Share
            time={time}
            prepare={() => {
              seek(time);
              link({ at: time.toFixed(3) });
            }}
          />
        </div>
        <Timeline recording={recording} time={time} end={end} onSeek={seek} />
      </section>
      <div class="columns">
        <Card title="Cluster">
          <Scene recording={recording} time={time} speed={speed} />
        </Card>
        <div class="stack">
          <Story recording={recording} time={time} onSeek={seek} />
          <Logs recording={recording} time={time} />
        </div>
      </div>
      <Messages recording={recording} time={time} />
    </>
  );
}

function Step(props: { icon: IconName; label: string; onClick: () => void; isMain?: boolean }) {
  const { icon, label, onClick, isMain } = props;
  return (
    <button
      type="button"
      class={isMain ? 'square primary' : 'square'}
      aria-label={label}
      title={label}
      onClick={onClick}
    >
      <Icon name={icon} />
    </button>
  );
}

/** Browsers have no clipboard for plain HTTP beyond loopback. The address bar has the link too. */
function Share({ time, prepare }: { time: number; prepare: () => void }) {
  const [done, setDone] = useState<{ time: number; text: string } | null>(null);
  const share = async (): Promise<void> => {
    prepare();
    const isCopied = await navigator.clipboard?.writeText(location.href).then(
      () => true,
      () => false,
    );
    setDone({ time, text: isCopied ? 'Link copied' : 'Link is in the address bar' });
  };
  return (
    <button type="button" onClick={share}>
      {done?.time === time ? done.text : 'Copy link'}
    </button>
  );
}
