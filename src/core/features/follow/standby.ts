/**
 * The importer's heartbeat, and the step that turns a former source into a standby (ADR 0076).
 *
 * Both times of a report are by the clocks of the cluster that stores it. So its nodes can tell the
 * report's age, whatever the clocks of the importer and the source say.
 */

import { SINCE } from '../../capabilities.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { auditAttempt } from '../../commands/audit.ts';
import { COMMAND, commands, FREES, NO_KEY, type Run, SHALLOW } from '../../commands/row.ts';
import { inGroup } from '../../commands/whole-group.ts';
import { attemptIn } from './backup.ts';
import {
  BAD_ATTEMPT,
  isAttempt,
  NOT_APPLIED,
  REPORT_RECORD,
  recordIn,
  setRecord,
  voidPopCopies,
} from './phases.ts';

export const SOURCE_NAME_BYTES_MAX = 256;

export interface FollowReport {
  readonly reportedAt: number;
  /**
   * The cluster has every write that the source acknowledged before this time. It is 0 if no such
   * time is known.
   */
  readonly currentAt: number;
  readonly isSourceUp: boolean;
  /** The source's name, with one character for each byte. */
  readonly source: string;
}

export function readFollowReport(bytes: Uint8Array): FollowReport | null {
  if (bytes.length === 0) return null;
  const [reportedAt, currentAt, isUp, ...source] = latin1(bytes).split(' ');
  return {
    reportedAt: Number(reportedAt),
    currentAt: Number(currentAt),
    isSourceUp: isUp === '1',
    source: source.join(' '),
  };
}

/** An importer that has just started gives the lag -1, which keeps what the last one has said. */
const report: Run = (args, keys, out) => {
  const [isUp, lagMs] = [args.integer(4), args.integer(5) ?? -2];
  if (args.bytes[3]! > SOURCE_NAME_BYTES_MAX || (isUp !== 0 && isUp !== 1) || lagMs < -1) {
    return out.error('ERR the report is not valid');
  }
  if (recordIn(keys).phase !== 'following') return out.error(NOT_APPLIED.OTHER_ATTEMPT);
  const record = keys.catalog(REPORT_RECORD);
  const now = Math.floor(keys.clockMs);
  const before = readFollowReport(keys.bytes(record))?.currentAt ?? 0;
  const currentAt = lagMs < 0 ? before : Math.max(0, now - lagMs);
  keys.replace(record, latin1Bytes(`${now} ${currentAt} ${isUp} ${args.text(3)}`));
  out.raw('+OK\r\n');
};

/** REJOIN names the seal, so the group has taken no write since its sender saved the keys. */
const rejoin: Run = (args, keys, out) => {
  const attempt = attemptIn(args);
  if (!isAttempt(attempt)) return out.error(BAD_ATTEMPT);
  const record = recordIn(keys);
  if (record.phase !== 'following' || record.attempt !== attempt) {
    const isNamed = args.bytes[4] === record.attempt.length && args.text(4) === record.attempt;
    if (record.phase !== 'sealed' || !isNamed) return out.error(NOT_APPLIED.OTHER_ATTEMPT);
    keys.remove(keys.catalog(REPORT_RECORD));
    voidPopCopies(keys);
    setRecord(keys, { phase: 'following', api: 'all', attempt, count: 0, position: '' });
  }
  out.raw('+OK\r\n');
};

const FLAGS = COMMAND.ADMIN | COMMAND.RESTORES | SHALLOW | FREES;

// biome-ignore format: a table
export const STANDBY_COMMANDS = commands('server', SINCE.standby, [
  ['FOLLOW|REPORT group source answers lag', 6, FLAGS, NO_KEY, inGroup(report),
    'Tells a standby that its importer runs, and how far it is behind', { passesFence: true }],
  ['FOLLOW|REJOIN group attempt seal', 5, FLAGS, NO_KEY, inGroup(rejoin),
    'Lets an importer replace the keys of a sealed group', { passesFence: true, audit: auditAttempt('cutover') }],
]);
