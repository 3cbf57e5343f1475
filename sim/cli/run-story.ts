/** Runs one seed or schedule and records its story. */
import { Chronicle, type Happening } from '../run/chronicle.ts';
import { SwimChronicle } from '../swim/chronicle.ts';
import { headline } from './print.ts';
import { type RunSpec, type SeedReport, specFor } from './report.ts';
import { NO_OBSERVERS, runOne } from './run-one.ts';
import { columns, mermaid, sentences } from './story.ts';

/** The whole message stands above the story. */
const LONG_LINE = /^(.{100}).+/;
const SENTENCES_MAX = 120;
const DRAWN_MAX = 60;
/** The largest simulated cluster. */
const COLUMNS_MAX = 7;

/** The report, with its story. */
export function runWithStory(seed: string, spec: RunSpec): SeedReport {
  const chronicle = new Chronicle();
  const swimChronicle = new SwimChronicle();
  const moveStory: Happening[] = [];
  const report = runOne(seed, spec, { ...NO_OBSERVERS, chronicle, swimChronicle, moveStory });
  // Only the first world of a run has observers, so a later one that fails runs again alone.
  if (report.laterWorld !== null) {
    return { ...report, story: runWithStory(seed, specFor(report, spec)).story };
  }
  // What came after the difference began cannot have caused it.
  const happenings = [...chronicle.happenings, ...swimChronicle.happenings, ...moveStory].filter(
    ({ timeMs }) => report.shape === null || timeMs <= report.sinceMs,
  );
  if (report.verdict === 'violation') {
    const what = `${report.checker}: ${headline(report).replace(LONG_LINE, '$1…')}`;
    happenings.push({ timeMs: report.sinceMs, node: 0, what, target: 0 });
  }
  return { ...report, story: storyOf(happenings, report.shape?.nodes ?? 0) };
}

function storyOf(happenings: readonly Happening[], nodes: number): string[] {
  const shown = ['', 'What happened', ...sentences(happenings, SENTENCES_MAX)];
  // The SWIM world may have a hundred members, and more can join.
  const columnsWanted = happenings.reduce((most, { node }) => Math.max(most, node), nodes);
  return columnsWanted > COLUMNS_MAX ? shown : [...shown, ...drawingOf(happenings, columnsWanted)];
}

function drawingOf(happenings: readonly Happening[], nodes: number): string[] {
  const drawn = happenings.slice(-DRAWN_MAX);
  return [
    '',
    'Node by node',
    ...columns(drawn, nodes),
    '',
    'As a diagram (Mermaid)',
    ...mermaid(drawn, nodes),
  ];
}
