/**
 * The commands about a node that workloads call from scripts, written from docs/develop/scripts.md.
 */

import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import { fail, type Reply } from '../words/row.ts';

const REPLIES: Readonly<Record<string, Reply>> = {
  'WAIT 1 0': 0,
  'INFO replication cluster':
    '# Replication\r\nrole:master\r\nconnected_slaves:0\r\n\r\n# Cluster\r\ncluster_enabled:0\r\n',
  'PUBSUB NUMSUB news': ['news', 0],
  'PUBSUB CHANNELS': [],
};

export const NODE_CALLS = Object.keys(REPLIES).map((line) => line.split(' '));

/** Null: the words are none of them. */
export function aboutNodes(draft: Draft, words: readonly string[]): Reply {
  const line = words.join(' ');
  if (!Object.hasOwn(REPLIES, line)) return null;
  if (draft.level < SINCE.moreInScripts) fail('This Redis command is not allowed from script');
  return REPLIES[line]!;
}
