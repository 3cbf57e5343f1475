/** What `kv doctor` prints. */

import { listText } from '../../operator/groups/texts.ts';
import { coloured } from '../../terminal/output.ts';
import { countText } from '../../terminal/progress.ts';
import { escapeControls, printableJson } from '../../terminal/quoting.ts';
import { CHECKS, type Check, type Diagnosis, type Finding } from './findings.ts';

export const DOCTOR_FORMS = ['text', 'json', 'jsonl'] as const;
export type DoctorForm = (typeof DOCTOR_FORMS)[number];

const WIDTHS = { status: 9, check: 14 };
const INDENT = ' '.repeat(WIDTHS.status + WIDTHS.check);

interface Outcome {
  readonly check: Check;
  readonly status: 'ok' | 'warning' | 'error' | 'skipped';
  readonly notes: readonly string[];
}

function outcomeOf({ findings, seen }: Diagnosis, check: Check, namesNodes: boolean): Outcome {
  const notes = [...(seen.get(check) ?? [])].map(([text, nodes]) =>
    namesNodes && nodes[0] !== null ? `${listText('node', nodes as number[])}: ${text}` : text,
  );
  const own = findings.filter((finding) => finding.check === check);
  if (own.length === 0) return { check, status: notes.length === 0 ? 'skipped' : 'ok', notes };
  const isError = own.some(({ severity }) => severity === 'error');
  return { check, status: isError ? 'error' : 'warning', notes };
}

/** `facts`: what the members have reported. Null: it is about this machine. */
export function doctorText(diagnosis: Diagnosis, facts: object | null, form: DoctorForm): string {
  const order = (finding: Finding): number => CHECKS.indexOf(finding.check);
  const findings = diagnosis.findings.toSorted((left, right) => order(left) - order(right));
  if (form === 'jsonl') return findings.map((finding) => `${printableJson(finding)}\n`).join('');
  const checks = CHECKS.map((check) => outcomeOf(diagnosis, check, facts !== null)).filter(
    ({ check, status }) => !['health', 'store', 'standby'].includes(check) || status !== 'skipped',
  );
  const errors = findings.filter(({ severity }) => severity === 'error').length;
  const warnings = findings.length - errors;
  if (form === 'json') {
    return `${printableJson({ errors, warnings, findings, checks, members: facts }, 2)}\n`;
  }
  const lines = checks.flatMap((outcome) => linesOf(outcome, findings, facts !== null));
  return `${lines.join('\n')}\n\n${countText(errors, 'error')}, ${countText(warnings, 'warning')}\n`;
}

function linesOf(outcome: Outcome, findings: readonly Finding[], namesNodes: boolean): string[] {
  const { check, status, notes } = outcome;
  const line = (word: string, text: string): string => {
    const padded = word.padEnd(WIDTHS.status);
    const shown = word === 'skipped' ? padded : coloured(padded, word === 'ok', process.stdout);
    return `${shown}${check.padEnd(WIDTHS.check)}${escapeControls(text)}`;
  };
  if (status === 'skipped') return [line(status, 'nothing to measure or to compare with')];
  const own = findings.filter((finding) => finding.check === check);
  const byRemedy = Map.groupBy(own, ({ remedy }) => remedy);
  const found = [...byRemedy].flatMap(([remedy, same]) => [
    ...same.map(({ severity, code, node, detail }) =>
      line(severity, `${code} ${namesNodes && node !== null ? `node ${node}: ` : ''}${detail}`),
    ),
    `${INDENT}${escapeControls(remedy)}`,
  ]);
  return [...found, ...notes.map((note) => line('ok', note))];
}
