/** Deletes the keys that match a pattern, after it has counted them and asked. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { MatchStep } from '../../../src/operator/audit/types.ts';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import { callJson, errorBodyOf } from '../api.ts';
import { count, plural } from '../format.ts';
import { Failure } from '../parts/basics.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { linkTo } from '../route.ts';
import { shownKey } from './names.ts';

const SHOWN_KEYS = 5;

interface Matching {
  readonly db: number;
  readonly pattern: string;
}

interface Pass {
  readonly keys: number;
  readonly sample: readonly string[];
  readonly state: 'running' | 'done' | 'stopped';
  readonly error: ErrorBody | null;
}

/** One pass over the database, in steps. It stops with its component. Null: it has not started. */
function usePass({ db, pattern }: Matching, isCount: boolean) {
  const [pass, setPass] = useState<Pass | null>(null);
  const isWanted = useRef(true);
  const stop = (): void => {
    isWanted.current = false;
  };
  useEffect(() => stop, []);
  const start = async (): Promise<void> => {
    const path = `delete-matching?db=${db}&pattern=${pattern}${isCount ? '&count=1' : ''}`;
    let now: Pass = { keys: 0, sample: [], state: 'running', error: null };
    for (let query = {}; now.state === 'running';) {
      setPass(now);
      try {
        const step = await callJson<MatchStep>(path, { method: 'POST', query });
        const keys = now.keys + (isCount ? step.matched : step.deleted);
        const sample = [...now.sample, ...step.sample].slice(0, SHOWN_KEYS);
        const goesOn = isWanted.current ? 'running' : 'stopped';
        now = { keys, sample, state: step.cursor === null ? 'done' : goesOn, error: null };
        query = { cursor: step.cursor };
      } catch (failure) {
        now = { ...now, state: 'stopped', error: errorBodyOf(failure) };
      }
    }
    setPass(now);
  };
  return { pass, start, stop };
}

/** `onClose` learns whether keys may have gone. */
export function DeleteMatching(props: Matching & { onClose: (hasDeleted: boolean) => void }) {
  const [counting, deleting] = [usePass(props, true), usePass(props, false)];
  useEffect(() => void counting.start(), []);
  const [counted, deleted] = [counting.pass, deleting.pass];
  const error = deleted?.error ?? counted?.error ?? null;
  const found = counted?.keys ?? 0;
  const isRunning = deleted?.state === 'running';
  const close = (): void => props.onClose(deleted !== null);
  return (
    <Dialog title="Delete all matching keys?" onCancel={close}>
      <p class="mono">
        {shownKey(props.pattern)} <span class="tag">database {props.db}</span>
      </p>
      {deleted === null ? <Counted pass={counted} /> : <Deleted pass={deleted} of={found} />}
      {error !== null && <Failure error={error} />}
      <div class="toolbar">
        <button type="button" onClick={isRunning ? deleting.stop : close}>
          {deleted === null ? 'Cancel' : isRunning ? 'Stop' : 'Close'}
        </button>
        {deleted === null && (
          <button
            type="button"
            class="danger"
            disabled={counted?.state !== 'done' || found === 0}
            onClick={deleting.start}
          >
            Delete {counted?.state === 'done' ? plural(found, 'key') : 'keys'}
          </button>
        )}
      </div>
    </Dialog>
  );
}

function Counted({ pass }: { pass: Pass | null }) {
  if (pass?.state === 'stopped') return null;
  if (pass?.state !== 'done') return <p>Counting… {plural(pass?.keys ?? 0, 'key')} so far</p>;
  const { keys, sample } = pass;
  if (keys === 0) return <p role="status">No key matches.</p>;
  return (
    <>
      <p role="status">
        <b>{plural(keys, 'key matches', 'keys match')}</b>
        {keys > sample.length ? ', such as:' : ':'}
      </p>
      <ul class="sample mono">
        {sample.map((key) => (
          <li key={key}>{shownKey(key)}</li>
        ))}
      </ul>
      <small>
        They are deleted on every node. So are keys that match by then. Only a backup can bring them
        back.
      </small>
    </>
  );
}

function Deleted({ pass: { keys, state }, of }: { pass: Pass; of: number }) {
  if (state === 'running') {
    return (
      <p class="meter">
        Deleting… {count(keys)} <progress aria-label="Keys deleted" value={keys} max={of} />
      </p>
    );
  }
  return (
    <>
      <p role="status">
        <b>{plural(keys, 'key was', 'keys were')} deleted</b>
        {state === 'stopped' ? ' before it stopped.' : '.'}
      </p>
      {keys > 0 && (
        <small>
          The <a href={linkTo('audit')}>audit trail</a> has the command that restores them from a
          backup.
        </small>
      )}
    </>
  );
}
