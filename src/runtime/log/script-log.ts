/** Writes the lines of `redis.log`. Scripts must not push the node's own lines out of the log. */
import type { ScriptsPort } from '../../ports/scripts.ts';
import type { Clock } from '../clock.ts';
import type { DaemonLog } from './log.ts';

const LINES_PER_SECOND = 20;
const LINE_BYTES_MAX = 2048;
const NOTICE = 2;
const LINE = { component: 'node', event: 'script.log' } as const;

export function scriptLog(log: DaemonLog, clock: Clock): ScriptsPort['log'] {
  let second = 0;
  let lines = 0;
  return (level, line) => {
    const now = Math.floor(clock.now() / 1000);
    if (now !== second) lines = 0;
    second = now;
    if (++lines > LINES_PER_SECOND) {
      log.linesDropped++;
      return;
    }
    const text = Buffer.from(line.slice(0, LINE_BYTES_MAX), 'latin1').toString();
    if (level < NOTICE) log.debug(LINE, text);
    else if (level === NOTICE) log.info(LINE, text);
    else log.warn(LINE, text);
  };
}
