/** A cluster's part in a move, and what is wrong with it. Nodes, tools and the dashboard share this. */

export const STANDBY_PHASES = ['copying', 'following', 'sealed'] as const;
/** The importer reports every second. */
const SILENCE_MS_MAX = 10_000;
/** The alert in deploy/prometheus has the same limit. */
const LAG_MS_MAX = 60_000;

export const KEYS_OF_API = { redis: 'Redis keys', etcd: "etcd's keys" } as const;

export interface StandbyView {
  /** `copying`: it has no whole copy yet. `sealed`: it is a source that refuses writes. */
  readonly phase: (typeof STANDBY_PHASES)[number];
  /** The one API that a move from Redis or etcd has closed. It is missing if all keys are closed. */
  readonly api?: keyof typeof KEYS_OF_API;
  /** These two are null until an importer has reported. */
  readonly source: string | null;
  readonly reportAgeMs: number | null;
  /** As of that report. */
  readonly isSourceUp: boolean;
  /** The standby has all of the source's writes that are older than this lag. Null if unknown. */
  readonly lagMs: number | null;
  /** An importer has found that the source has gone back to an earlier state. */
  readonly hasDiverged: boolean;
  /** What would stop a switch-over, as of the importer's position. It is missing if nothing would. */
  readonly obstacles?: readonly { readonly text: string; readonly isTolerated: boolean }[];
}

export interface StandbyTrouble {
  readonly code:
    | 'SOURCE_DIVERGED'
    | 'IMPORTER_SILENT'
    | 'SOURCE_SILENT'
    | 'STANDBY_LAGS'
    | 'STANDBY_UNFIT';
  readonly detail: string;
}

export const isImporterUp = ({ reportAgeMs }: StandbyView): boolean =>
  reportAgeMs !== null && reportAgeMs <= SILENCE_MS_MAX;

const sourceText = ({ source }: StandbyView): string => source ?? 'its source';

/** The details have no changing figures, so that those of all nodes merge into one problem. */
export function standbyTroubleOf(view: StandbyView): StandbyTrouble | null {
  const source = sourceText(view);
  if (view.hasDiverged) {
    const detail = `${source} has gone back to an earlier state, so this standby no longer follows it`;
    return { code: 'SOURCE_DIVERGED', detail };
  }
  if (view.phase === 'sealed') return null;
  if (!isImporterUp(view)) {
    const detail =
      view.reportAgeMs === null
        ? 'no importer has reported to this standby'
        : `the importer has not reported for over ${SILENCE_MS_MAX / 1000} s`;
    return { code: 'IMPORTER_SILENT', detail };
  }
  if (!view.isSourceUp) {
    return { code: 'SOURCE_SILENT', detail: `the importer gets no answer from ${source}` };
  }
  const detail = `this standby is over ${LAG_MS_MAX / 1000} s behind ${source}`;
  if ((view.lagMs ?? 0) > LAG_MS_MAX) return { code: 'STANDBY_LAGS', detail };
  if (view.obstacles?.every(({ isTolerated }) => isTolerated) ?? true) return null;
  return { code: 'STANDBY_UNFIT', detail: `this standby lacks data of ${source}, or room for it` };
}

/** A node that is cut off has an older report than the others. */
export function newestView(views: readonly (StandbyView | null | undefined)[]): StandbyView | null {
  const ageOf = ({ reportAgeMs }: StandbyView): number => reportAgeMs ?? Number.MAX_SAFE_INTEGER;
  const known = views.flatMap((view) => view ?? []).sort((a, b) => ageOf(a) - ageOf(b));
  const [newest] = known;
  if (newest === undefined) return null;
  // No report follows a mismatch, so a node that has missed it has an equally old one.
  const isAsNew = (view: StandbyView): boolean => ageOf(view) - ageOf(newest) < SILENCE_MS_MAX;
  return known.find((view) => view.hasDiverged && isAsNew(view)) ?? newest;
}

export const secondsText = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

/** The text continues a sentence whose subject is the cluster. */
export function standbyText(view: StandbyView): string {
  if (view.phase === 'sealed') return 'is sealed, because its clients move to another cluster';
  if (view.hasDiverged)
    return `has writes that ${sourceText(view)} has lost, and lacks its later ones`;
  if (view.phase === 'copying') return `has no whole copy of ${sourceText(view)} yet`;
  const lag = view.lagMs === null ? 'an unknown lag' : `a lag of ${secondsText(view.lagMs)}`;
  return `follows ${sourceText(view)}, with ${lag}`;
}
