/** Keeps an open key current while Live reports its changes. */
import { useEffect, useRef, useState } from 'preact/hooks';

/** A busy key is read again at most this often. */
const PAUSE_MS = 250;

/** What the user is deciding or typing must not change under their hands. */
const IN_USE = '.editor :is(dialog[open], textarea:focus, select:focus, input[type=number]:focus)';

const isInUse = (): boolean => document.querySelector(IN_USE) !== null;

/**
 * `version` counts the key's changes. `read` gives a function that shows what it has read.
 * `read` is null while the key has an unsaved edit.
 */
export function useFollowing(version: number, read: (() => Promise<() => void>) | null): void {
  /** A new object starts another attempt. */
  const [shown, setShown] = useState({ version });
  const latest = useRef({ version, read });
  latest.current = { version, read };
  const isDue = shown.version !== version && read !== null;
  useEffect(() => {
    if (!isDue) return;
    let isWanted = true;
    const timer = setTimeout(async () => {
      const wanted = latest.current;
      // The feed of changes shows why a node does not answer.
      const show = isInUse() ? null : await wanted.read?.().catch(() => null);
      if (!isWanted) return;
      const isShown = show != null && latest.current.read !== null && !isInUse();
      if (isShown) show();
      setShown({ version: isShown ? wanted.version : shown.version });
    }, PAUSE_MS);
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [isDue, shown]);
}
