/** The controls that the editors of strings and of collections share. */

import { useRef, useState } from 'preact/hooks';
import { count, duration } from '../format.ts';
import { Select } from '../parts/basics.tsx';
import { ClusterName } from '../parts/cluster-name.tsx';
import type { Bytes, Ttl } from './store.ts';

const UNITS = [
  [1000, 'Expires in seconds'],
  [60_000, 'Expires in minutes'],
  [3_600_000, 'Expires in hours'],
  [86_400_000, 'Expires in days'],
] as const;

const TTL_YEARS_MAX = 1000;
const TTL_MS_MAX = TTL_YEARS_MAX * 365.25 * 86_400_000;

interface ExpiryProps {
  /** The stored one, by the browser's clock. */
  readonly expiresAt: number | null;
  readonly ttl: Ttl;
  /** Null: it cannot change. */
  readonly onChange: ((ttl: Ttl) => void) | null;
}

/** An amount that is out of range gives NaN, which cannot be saved. */
export function Expiry({ expiresAt, ttl, onChange }: ExpiryProps) {
  const [unit, setUnit] = useState(1000);
  const [amount, setAmount] = useState(typeof ttl === 'number' && ttl > 0 ? `${ttl / 1000}` : '60');
  const set = (nextUnit: number, nextAmount: string): void => {
    setUnit(nextUnit);
    setAmount(nextAmount);
    const ms = Math.ceil(Number(nextAmount) * nextUnit);
    onChange?.(ms > 0 && ms <= TTL_MS_MAX ? ms : Number.NaN);
  };
  const left = (expiresAt ?? 0) - Date.now();
  const kept =
    expiresAt === null
      ? []
      : [['keep', left > 0 ? `Expires in ${duration(left)}` : 'Has expired'] as const];
  if (onChange === null) return <small>{kept[0]?.[1] ?? 'Never expires'}</small>;
  return (
    <div class="toolbar">
      <Select<Ttl>
        label="Time to live"
        value={typeof ttl === 'number' ? unit : ttl}
        options={[...kept, [null, 'Never expires'], ...UNITS]}
        onChange={(next) => (typeof next === 'number' ? set(next, amount) : onChange(next))}
      />
      {typeof ttl === 'number' && (
        <input
          type="number"
          class="seed"
          aria-label="Amount of time"
          aria-invalid={Number.isNaN(ttl)}
          min="0"
          step="any"
          value={amount}
          onInput={({ currentTarget }) => set(unit, currentTarget.value)}
        />
      )}
      {Number.isNaN(ttl) && (
        <small role="alert">
          Enter a time above 0, and of at most {count(TTL_YEARS_MAX)} years.
        </small>
      )}
    </div>
  );
}

interface DeleteProps {
  /** Such as `key`. */
  readonly what: string;
  readonly name: string;
  /** What goes with it, such as `its 3 fields`. */
  readonly along?: string;
  readonly onDelete: () => void;
}

/** It asks first. */
export function DeleteButton({ what, name, along, onDelete }: DeleteProps) {
  const question = useRef<HTMLDialogElement>(null);
  const answer = (isYes: boolean) => () => {
    question.current?.close();
    if (isYes) onDelete();
  };
  return (
    <>
      <button type="button" class="risky" onClick={() => question.current?.showModal()}>
        {what === 'key' ? 'Delete' : `Delete ${what}`}
      </button>
      <dialog ref={question} class="card" aria-label={`Delete this ${what}?`}>
        <strong>Delete this {what}?</strong>
        <ClusterName />
        <p class="mono">{name}</p>
        <small>
          It is deleted on every node{along && `, with ${along}`}. This cannot be undone.
        </small>
        <div class="toolbar">
          <button type="button" onClick={answer(false)}>
            Cancel
          </button>
          <button type="button" class="danger" onClick={answer(true)}>
            Delete the {what}
          </button>
        </div>
      </dialog>
    </>
  );
}

export function download(key: string, value: Bytes | Blob): void {
  const href = URL.createObjectURL(new Blob([value], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), {
    href,
    download: key.slice(0, 100) || 'value',
  }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
