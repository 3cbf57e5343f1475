/**
 * Follows the changes of a prefix over /api/v1/watch.
 *
 * 1. It reads with `fetch`, because an EventSource cannot send the login's header.
 * 2. A hidden tab closes its stream, and resumes from its cursor. A browser has only six connections.
 * 3. It reads at a pace that a person can follow. If it falls too far behind, it starts over.
 */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { WatchChange, WatchEvent } from '../../../src/operator/keys/types.ts';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import { ApiError, call, errorBodyOf } from '../api.ts';

const ROWS_MAX = 30;
const READ_EVERY_MS = 200;
const RETRY_MS = 1000;
const PASSING = ['UNAVAILABLE', 'NO_LEADER', 'OVERLOADED'];
const LOST = ['COMPACTED', 'BAD_CURSOR'];

export interface ChangeRow extends WatchEvent {
  /** It counts the page's events. */
  readonly number: number;
  readonly revision: number;
  readonly seenAt: number;
}

export interface Changes {
  readonly state: 'connecting' | 'live' | 'failed';
  /** The newest first. */
  readonly rows: readonly ChangeRow[];
  readonly count: number;
  /** Some changes were not shown. */
  readonly hasGap: boolean;
  readonly error: ErrorBody | null;
}

export interface Listener {
  /** Changes before now are unknown, so what is shown must be read again. */
  started(): void;
  changed(events: readonly WatchEvent[]): void;
}

const CONNECTING: Changes = { state: 'connecting', rows: [], count: 0, hasGap: false, error: null };

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** The events that have arrived together, each as its name and its data. */
async function* eventsOf(path: string, signal: AbortSignal): AsyncGenerator<[string, unknown][]> {
  const response = await call(path, { signal });
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ''; ; await pause(READ_EVERY_MS)) {
    const { done, value } = await reader.read().catch(() => ({ done: true, value: '' }));
    if (done) return;
    const blocks = (rest + value).split('\n\n');
    rest = blocks.pop()!;
    const found = blocks.map((block) => /^event: (\w+)\n(?:id: .*?\n)?data: (.*)$/s.exec(block));
    yield found.filter((it) => it !== null).map(([, name, data]) => [name!, JSON.parse(data!)]);
  }
}

class Following {
  #changes = CONNECTING;
  #cursor: string | null = null;
  #stream = new AbortController();
  #isOver = false;
  readonly #path: string;
  readonly #listener: () => Listener;
  readonly #show: (changes: Changes) => void;

  constructor(path: string, listener: () => Listener, show: (changes: Changes) => void) {
    this.#path = path;
    this.#listener = listener;
    this.#show = show;
  }

  async run(): Promise<void> {
    const hide = (): void => void (document.hidden && this.#stream.abort());
    addEventListener('visibilitychange', hide);
    for (; !this.#isOver; await pause(RETRY_MS)) {
      if (document.hidden) continue;
      const error = await this.#read().then(() => null, errorBodyOf);
      if (error === null || PASSING.includes(error.code)) this.#update({ state: 'connecting' });
      else if (LOST.includes(error.code)) {
        this.#cursor = null;
        this.#update({ state: 'connecting', hasGap: true });
      } else {
        this.#update({ state: 'failed', error });
        break;
      }
    }
    removeEventListener('visibilitychange', hide);
  }

  stop(): void {
    this.#isOver = true;
    this.#stream.abort();
  }

  async #read(): Promise<void> {
    this.#stream = new AbortController();
    const after = this.#cursor === null ? '' : `&after=${this.#cursor}`;
    for await (const events of eventsOf(`${this.#path}${after}`, this.#stream.signal)) {
      if (this.#isOver) return;
      const changes: WatchChange[] = [];
      for (const [name, data] of events.filter(([each]) => each !== 'end')) {
        if (this.#cursor === null) this.#listener().started();
        this.#cursor = (data as WatchChange).cursor;
        if (name === 'change') changes.push(data as WatchChange);
      }
      this.#take(changes);
      const end = events.find(([name]) => name === 'end');
      if (end !== undefined) throw new ApiError(end[1] as ErrorBody);
    }
  }

  #take(changes: readonly WatchChange[]): void {
    const { rows, count } = this.#changes;
    const seenAt = Date.now();
    const added = changes
      .flatMap(({ revision, events }) => events.map((event) => ({ ...event, revision, seenAt })))
      .map((row, at) => ({ ...row, number: count + at }));
    if (added.length > 0) this.#listener().changed(added);
    const newest = [...added.slice(-ROWS_MAX).reverse(), ...rows].slice(0, ROWS_MAX);
    this.#update({ state: 'live', rows: newest, count: count + added.length });
  }

  #update(fields: Partial<Changes>): void {
    this.#changes = { ...this.#changes, ...fields };
    if (!this.#isOver) this.#show(this.#changes);
  }
}

/** Waits for the next keystroke. */
const TYPING_MS = 150;

export function useChanges(db: number, prefix: string, listener: Listener): Changes {
  const [changes, setChanges] = useState(CONNECTING);
  const latest = useRef(listener);
  latest.current = listener;
  useEffect(() => {
    const path = `watch?prefix=${prefix}&db=${db}`;
    const following = new Following(path, () => latest.current, setChanges);
    const timer = setTimeout(() => void following.run(), TYPING_MS);
    setChanges(CONNECTING);
    return () => {
      clearTimeout(timer);
      following.stop();
    };
  }, [db, prefix]);
  return changes;
}
