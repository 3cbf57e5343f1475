/** The two forms of `kv inspect`'s output: text, and one JSON object on each line. */
import { type ListedRequest, requestJson, requestText } from '../../backup/entries/listing.ts';
import { countText, sizeText } from '../../terminal/progress.ts';
import { escapeControls, printableJson } from '../../terminal/quoting.ts';
import type { EntryReport, GroupReport, NodeReport } from './report.ts';

/** Each function returns lines that are safe for a terminal. */
export interface Form {
  node(report: NodeReport): string[];
  group(report: GroupReport): string[];
  entry(report: EntryReport, requests: readonly ListedRequest[]): string[];
}

export const JSON_FORM: Form = {
  node: (report) => [printableJson(report)],
  group: (report) => [printableJson(report)],
  entry: (report, requests) => [printableJson({ ...report, requests: requests.map(requestJson) })],
};

export const TEXT_FORM: Form = {
  node({ path, node, store, cluster, isDamaged, isSetBack }) {
    const membership = cluster === null ? 'in no cluster yet' : `cluster ${cluster}`;
    const line = `${escapeControls(path)}: node ${node}, store ${store}, ${membership}`;
    const lines = [line];
    if (isSetBack) lines.push('the directory is an older copy, which its node waits to discard');
    if (isDamaged) lines.push('the log is damaged, and is shown up to the damage');
    return lines;
  },

  group({ group, term, votedFor, snapshotIndex, lastIndex, snapshots, valueFiles }) {
    const vote = votedFor === null ? 'no vote' : `voted for node ${votedFor}`;
    const log =
      lastIndex > snapshotIndex ? `entries ${snapshotIndex + 1} to ${lastIndex}` : 'no entries';
    const lines = [`group ${group}: term ${term}, ${vote}, ${log}`, ...snapshots.map(snapshotLine)];
    const { count, bytes, damaged } = valueFiles;
    const marked = damaged > 0 ? `, ${damaged} marked as damaged` : '';
    const values = `${countText(count, 'value file')}, ${sizeText(bytes)}${marked}`;
    return count === 0 ? lines : [...lines, `  ${values}; \`kv recover\` checks them`];
  },

  entry({ group, index, term, time, bytes, kind, members }, requests) {
    const lists = Object.entries(members ?? {}).filter(([, ids]) => ids.length > 0);
    const content =
      kind === 'commands'
        ? countText(requests.length, 'request')
        : [kind, ...lists.map(([role, ids]) => `${role} ${ids.join(' ')}`)].join(', ');
    return [
      `  ${group}:${index}  ${time}  term ${term}, ${sizeText(bytes)}, ${content}`,
      ...requests.map((it) => `    ${group}:${index}:${it.request}  ${requestText(it)}`),
    ];
  },
};

function snapshotLine({
  file,
  index,
  bytes,
  head,
  fault,
}: GroupReport['snapshots'][number]): string {
  if (head === null) return `  ${file} ${fault}`;
  const { term, time, keys, revision, featureLevel, stateHash, voters } = head;
  const position = `through entry ${index} of term ${term}, ${time}, ${sizeText(bytes)}`;
  const state = `${countText(keys, 'key')}, revision ${revision}, feature level ${featureLevel}`;
  return `  ${file}: ${position}, ${state}, state hash ${stateHash}, voters ${voters.join(' ')}`;
}
