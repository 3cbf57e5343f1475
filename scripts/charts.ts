/**
 * Generates docs/internals/charts.md from the state charts.
 *
 * Usage: node scripts/charts.ts
 *
 * A test fails when that file is out of date.
 */
import { writeFileSync } from 'node:fs';
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { arrowsOf, pathOfState, statesOf } from '../sim/check/charts/arrows.ts';
import { membershipChart } from '../sim/check/charts/membership.ts';
import { roleChart } from '../sim/check/charts/role.ts';
import { transferChart } from '../sim/check/charts/transfer.ts';
import { lifecycleChart } from '../src/node/charts/lifecycle.ts';
import { supervisionChart } from '../src/node/charts/supervision.ts';

export const CHARTS_PAGE = new URL('../docs/internals/charts.md', import.meta.url);

interface Section {
  readonly title: string;
  readonly chart: AnyStateMachine;
  readonly text: string;
}

const INTRODUCTION = `# Charts

Five XState charts describe a node. The node runs the two in \`src/node/charts/\`: its lifecycle and
the supervision of its helpers. The simulator checks nodes against the three in \`sim/check/charts/\`.
\`node scripts/charts.ts\` generates this file, and a test fails when it is out of date.

Charts are for rare events with long waits. No XState code runs while a node serves requests: a test
counts zero XState calls in a thousand turns.
`;

const SECTIONS: readonly Section[] = [
  {
    title: 'Node lifecycle',
    chart: lifecycleChart,
    text: `Every node runs this chart (\`lifecycle.ts\`). An event without a transition fails an assertion and
stops the node. \`node.phase\` is the outermost state, as a string. It stays \`serving\` during a
graceful shutdown, because the node still answers requests. Charts have no timers: the node keeps
the deadlines and sends \`overdue\`.`,
  },
  {
    title: 'Raft roles',
    chart: roleChart,
    text: `This chart is built from the table in \`src/core/raft/roles.ts\`, which the Raft machine asserts on
every role change. Each event is named after the new role. The configurations in a follower's log
make it a voter, a learner or an outsider. Only voters campaign. One turn may take several
transitions, so the checker (\`role.ts\`) looks for any path that fits the terms: a candidate enters a
new term, a follower may, and no other role does.`,
  },
  {
    title: 'Membership changes',
    chart: membershipChart,
    text: `The allowed sequences of configurations in a log (\`membership.ts\`). Replacing a lost store takes the
path settled, learning, joint, settled. The log holds this state, and the next leader continues from
it. The simulator checks every pair of consecutive configurations. [Changes of members](../operate/members.md)
and moves of groups take these paths too.`,
  },
  {
    title: 'Snapshot transfer',
    chart: transferChart,
    text: `How a follower receives and installs a snapshot (\`transfer.ts\`). The snapshot machine and the group
hold this state. After every turn the simulator checks that a transfer never moves backwards, takes
more than one turn, and loads only a complete, verified file.`,
  },
  {
    title: 'Helper supervision',
    chart: supervisionChart,
    text: `A helper is a part that can fail on its own: the disk, the network thread, the listeners, the gossip
socket or the HTTP endpoint. The daemon runs this chart (\`supervision.ts\`) for each one
(\`src/runtime/supervision/supervisor.ts\`). \`src/node/lifecycle/supervision.ts\` holds the limits and chooses between
\`failed\` and \`give-up\`. The disk and the network thread are never restarted; the simulator checks that for the
disk. Without the gossip socket or the HTTP endpoint the node goes on. If any other helper is down, it stops
with \`HELPER_DOWN\`.
[ADR 0006](adr/0006-supervision.md) says what a restart may do.`,
  },
];

/** The expected content of docs/internals/charts.md. */
export function chartsPage(): string {
  return [INTRODUCTION, ...SECTIONS.map(sectionText)].join('\n');
}

function sectionText({ title, chart, text }: Section): string {
  return `## ${title}\n\n${text}\n\n${drawing(chart)}\n\n${stateTable(chart)}\n${arrowTable(chart)}\n`;
}

function drawing(chart: AnyStateMachine): string {
  const ends = statesOf(chart).filter(({ type }) => type === 'final');
  return [
    '```mermaid',
    'stateDiagram-v2',
    ...insideOf(chart.root, joinedArrows(chart), '  '),
    ...ends.map((state) => `  ${idOf(pathOfState(state))} --> [*]`),
    '```',
  ].join('\n');
}

/** Arrows between the same two states are drawn as one. */
interface DrawnArrow {
  readonly source: string;
  readonly target: string;
  readonly events: string[];
}

function joinedArrows(chart: AnyStateMachine): readonly DrawnArrow[] {
  const joined = new Map<string, DrawnArrow>();
  for (const { source, target, event } of arrowsOf(chart)) {
    const known = joined.get(`${source} ${target}`);
    if (known === undefined) joined.set(`${source} ${target}`, { source, target, events: [event] });
    else known.events.push(event);
  }
  return [...joined.values()];
}

/** Draws a state's initial arrow, its children and the arrows between them. */
function insideOf(
  state: AnyStateNode,
  arrows: readonly DrawnArrow[],
  indent: string,
): readonly string[] {
  const first = state.initial.target[0]!;
  const lines = [`${indent}[*] --> ${idOf(pathOfState(first))}`];
  for (const child of Object.values(state.states)) {
    const head = `${indent}state "${child.key}" as ${idOf(pathOfState(child))}`;
    if (child.type === 'compound') {
      lines.push(`${head} {`, ...insideOf(child, arrows, `${indent}  `), `${indent}}`);
    } else if (child.key !== idOf(pathOfState(child))) {
      // Any other state is declared by its arrows.
      lines.push(head);
    }
  }
  for (const { source, target, events } of arrows) {
    if (commonParent(source, target) !== pathOfState(state)) continue;
    lines.push(`${indent}${idOf(source)} --> ${idOf(target)} : ${events.join(', ')}`);
  }
  return lines;
}

/** The path of the innermost state that holds both; empty for the chart itself. */
function commonParent(source: string, target: string): string {
  const parents = source.split('.').slice(0, -1);
  const others = target.split('.').slice(0, -1);
  const end = parents.findIndex((key, at) => key !== others[at]);
  return parents.slice(0, end < 0 ? parents.length : end).join('.');
}

/** Mermaid takes no hyphens or dots in names. */
const idOf = (path: string): string => path.replaceAll(/[.-]/g, '_');

function stateTable(chart: AnyStateMachine): string {
  const described = statesOf(chart).filter(({ description }) => description !== undefined);
  const rows = described.map((state) => `| ${pathOfState(state)} | ${state.description} |`);
  if (rows.length === 0) return '';
  return ['| state | what it is |', '|---|---|', ...rows, ''].join('\n');
}

/** Arrows that differ only in their source share a row. */
function arrowTable(chart: AnyStateMachine): string {
  const shared = Map.groupBy(arrowsOf(chart), (it) => `${it.event} | ${it.target} | ${it.reason}`);
  const rows = [...shared].map(
    ([cells, arrows]) => `| ${arrows.map(({ source }) => source).join(', ')} | ${cells} |`,
  );
  return ['| from | event | to | because |', '|---|---|---|---|', ...rows].join('\n');
}

if (import.meta.main) writeFileSync(CHARTS_PAGE, chartsPage());
