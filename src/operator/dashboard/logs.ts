/** /api/v1/logs and /api/v1/cluster/logs: recent log lines, in pages of bounded size. */
import type { RecentLine, RecentLines } from '../../runtime/log/recent-lines.ts';
import type { Members } from '../http/members.ts';
import { STARTED_AT } from '../status/status.ts';
import type { ErrorBody } from '../status/types.ts';
import type { ClusterLogs, LogPage } from './types.ts';

/** Leaves room for the rest of the JSON within an update's 64 kB. */
const LINES_BYTES_MAX = 48_000;

export interface LogSources {
  readonly self: number;
  readonly lines: RecentLines;
}

/**
 * The oldest lines after the cursor `after`, which is `START.NUMBER`. A cursor from before a
 * restart counts as none. A page has at least one line if there is any.
 */
export function logPage({ self, lines: recent }: LogSources, query: URLSearchParams): LogPage {
  const [start, number] = (query.get('after') ?? '').split('.').map(Number);
  const after = start === STARTED_AT ? number || 0 : 0;
  let bytesLeft = Math.min(Number(query.get('bytes')) || LINES_BYTES_MAX, LINES_BYTES_MAX);
  const lines: RecentLine[] = [];
  for (const line of recent.after(after)) {
    bytesLeft -= Buffer.byteLength(JSON.stringify(line));
    if (bytesLeft < 0 && lines.length > 0) break;
    lines.push(line);
  }
  return { node: self, cursor: `${STARTED_AT}.${lines.at(-1)?.number ?? after}`, lines };
}

/** The query has one cursor per node: `?1=CURSOR&2=CURSOR`. */
export async function clusterLogs(
  sources: LogSources,
  members: Members,
  cursors: URLSearchParams,
): Promise<ClusterLogs> {
  const bytes = `${Math.floor(LINES_BYTES_MAX / members.all.length)}`;
  const pages = members.all.map(async (member) => {
    const { node } = member;
    const query = new URLSearchParams({ after: cursors.get(`${node}`) ?? '', bytes });
    if (node === sources.self) return logPage(sources, query);
    const answer = await members.get(member, `/api/v1/logs?${query}`);
    if (answer !== null && 'code' in answer) return { node, error: answer as ErrorBody };
    return (answer as LogPage | null)?.node === node
      ? (answer as LogPage)
      : { node, error: SILENT };
  });
  return { nodes: await Promise.all(pages) };
}

const SILENT: ErrorBody = {
  code: 'UNAVAILABLE',
  detail: 'its HTTP port does not answer',
  remedy: 'Read the log on its machine.',
};
