/**
 * Tells the operator which entry has stopped a node, and how to get the data back.
 *
 * Every replica runs the same entries, and runs them again at each start. So an entry that breaks
 * apply may stop a whole cluster for good. A node never skips it: a replica that survives the entry
 * would then have another state.
 */
import { dirname, join } from 'node:path';
import { type Failure, failure } from '../../base/errors.ts';
import { describeEntry } from '../../core/apply/entry-summary.ts';
import { entryIndex, isEntryBodyIntact, readEntryHeader } from '../../core/entry.ts';
import { shellWord } from '../../terminal/quoting.ts';
import type { NodeFacts } from '../node-facts.ts';

type Facts = NodeFacts<'running' | 'storeOut'>;

const RUNBOOK = 'docs/operate/runbooks.md#an-entry-stops-every-node';

export interface NamedEntry {
  readonly group: number;
  readonly index: number;
  /** The names of its commands, without keys or values. */
  readonly command: string;
}

export interface ApplyFailure {
  readonly failure: Failure;
  /** Further fields of the log line. */
  readonly fields: NamedEntry & { readonly recover: string; readonly err: unknown };
}

/** Call it only while an entry runs or is paused. */
export function nameRunningEntry({ running: { group, entry } }: Facts): NamedEntry {
  return { group: group!.id, index: entryIndex(entry!), command: describeEntry(entry!) };
}

/** The file lies beside the data directory, where the node's user can most likely write. */
export function recoverCommand(directory: string, { group, index }: NamedEntry): string {
  const file = join(dirname(directory), `recovered-${group}-${index}.apexkv`);
  return `kv recover ${shellWord(directory)} --skip-entry ${group}:${index} --to ${shellWord(file)}`;
}

const entryText = ({ group, index, command }: NamedEntry): string =>
  `entry ${index} of group ${group} (${command})`;

const wayOut = (recover: string): string =>
  `If the other nodes stop there too, \`${recover}\` saves the data without that entry`;

/** Explains an exception of a turn. Returns null unless an intact entry has caused it. */
export function applyFailure(node: Facts, directory: string, error: unknown): ApplyFailure | null {
  const { entry, isPaused, firstWrite } = node.running;
  if (entry === null || isPaused) return null;
  const header = readEntryHeader(entry, 0, entry.length);
  // Only this process has the damaged copy, so nobody should leave the entry out.
  if (header === null || !isEntryBodyIntact(entry, 0, entry.length, header)) return null;
  const named = nameRunningEntry(node);
  const answered = node.storeOut.writes.count - firstWrite;
  const place =
    header.count > 1 && answered < header.count
      ? ` at request ${answered + 1} of ${header.count} (${describeEntry(entry, answered)})`
      : '';
  const recover = recoverCommand(directory, named);
  const detail = `applying ${entryText(named)} failed${place}. ${wayOut(recover)}`;
  return { failure: failure('APPLY_FAILED', detail), fields: { ...named, recover, err: error } };
}

/** Nobody tells a process why it is killed, so the text leaves that open. */
export function killedText(directory: string, named: NamedEntry): string {
  return (
    `the last run was killed while it applied ${entryText(named)}, and the node will run that entry again. ` +
    'Unless somebody killed the process, the entry has probably taken more memory than the process may use. ' +
    `${wayOut(recoverCommand(directory, named))}; see ${RUNBOOK}`
  );
}

/** An entry may also leave a state behind that fails later, in a check or in a snapshot. */
export function violationRemedy(directory: string): string {
  return (
    'Restart the node. If it stops in the same way again, or other nodes do, the cause is a bug in APEX-KV ' +
    `and not this machine's memory or disk: keep the data, list the last entries with \`kv inspect ${shellWord(directory)}\`, ` +
    `and follow ${RUNBOOK}.`
  );
}
