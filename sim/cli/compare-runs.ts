/**
 * Runs a seed twice in one thread, so that module state leaked by the first run affects the second.
 * Loading this module loads everything that can be mutated.
 *
 * 1. The first pass records both runs and compares them event by event.
 * 2. The second pass repeats them in a new thread and watches the event that differed. It captures
 *    the code that scheduled the event, and the event's first differing decision.
 */
import { Scheduler } from '../world/scheduler.ts';
import { type Divergence, firstDivergence, TraceRecorder } from '../world/trace.ts';
import type { RunSpec, SeedReport } from './report.ts';
import { NO_OBSERVERS, runOne } from './run-one.ts';

export interface Comparison {
  readonly report: SeedReport;
  readonly divergence: Divergence | null;
}

/** The stack traces from one run; null if not captured. */
export interface EventStacks {
  readonly scheduledBy: string | null;
  /** Where the event first added a different value to the digest. */
  readonly decidedBy: string | null;
}

interface Note {
  readonly word: number;
  /** Its stack is formatted only if this note is reported. */
  readonly error: Error;
}

interface Watch {
  scheduledBy: string | null;
  readonly notes: Note[];
}

/** Cuts off the runner's own frames. */
const FRAMES_MAX = 12;

export function compareRuns(seed: string, spec: RunSpec): Comparison {
  const [left, right] = [newRecorder(), newRecorder()];
  const report = runOne(seed, spec, { ...NO_OBSERVERS, recorder: left });
  runOne(seed, spec, { ...NO_OBSERVERS, recorder: right });
  return { report, divergence: firstDivergence(left, right) };
}

/** Compares two runs in a reused thread. Returns a report without stacks. */
export function runTwiceHere(seed: string, spec: RunSpec): SeedReport {
  const { report, divergence } = compareRuns(seed, spec);
  if (divergence === null || report.verdict !== 'pass') return report;
  const message = `the second run differs from event ${divergence.event} on (--twice shows both)`;
  return { ...report, verdict: 'violation', checker: 'internal', message };
}

const newRecorder = (): TraceRecorder => new TraceRecorder(Number.POSITIVE_INFINITY);

export function watchRuns(seed: string, spec: RunSpec, divergence: Divergence): EventStacks[] {
  const { event, left, right } = divergence;
  const watches = [left, right].map((row) =>
    watchRun(seed, spec, { event, sequence: row?.sequence ?? -1 }),
  );
  const [one, other] = watches as [Watch, Watch];
  const at = one.notes.findIndex(({ word }, n) => word !== other.notes[n]?.word);
  const isShorter = at < 0 && one.notes.length < other.notes.length;
  const differing = isShorter ? one.notes.length : at;
  return watches.map(({ scheduledBy, notes }) => ({
    scheduledBy,
    decidedBy: framesOf(notes[differing]?.error.stack ?? null),
  }));
}

function watchRun(
  seed: string,
  spec: RunSpec,
  { event, sequence }: { readonly event: number; readonly sequence: number },
): Watch {
  const { at, note } = Scheduler.prototype;
  const watch: Watch = { scheduledBy: null, notes: [] };
  // A run creates its own scheduler, so patch the prototype.
  Scheduler.prototype.at = function watched(this: Scheduler, ...scheduled): void {
    this.watchedSequence = sequence;
    at.apply(this, scheduled);
    watch.scheduledBy ??= framesOf(this.watchedStack);
  };
  Scheduler.prototype.note = function watched(this: Scheduler, word): void {
    note.call(this, word);
    if (this.events() === event) watch.notes.push({ word, error: new Error('noted') });
  };
  try {
    runOne(seed, spec, NO_OBSERVERS);
  } finally {
    Scheduler.prototype.at = at;
    Scheduler.prototype.note = note;
  }
  return watch;
}

/** Drops the frames of the watcher and the runner. */
function framesOf(stack: string | null): string | null {
  if (stack === null) return null;
  const frames = stack.split('\n').filter((line) => line.startsWith('    at '));
  const shown = frames.filter((line) => !/compare-runs\.ts|world\/scheduler\.ts/.test(line));
  return shown.slice(0, FRAMES_MAX).join('\n');
}
