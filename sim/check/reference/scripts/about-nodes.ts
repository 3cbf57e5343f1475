/**
 * The commands about a node that workloads call from scripts, written from docs/develop/scripts.md.
 */

import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import { fail, type Reply } from '../words/row.ts';
import { RIGHTS } from './family.ts';

function info({ level, settings }: Draft): string {
  const isFuller = level >= SINCE.fullerScripts;
  const replicas = isFuller ? '' : 'connected_slaves:0\r\n';
  const mode = Number(isFuller && settings.named.clusterMode === 'on');
  return `# Replication\r\nrole:master\r\n${replicas}\r\n# Cluster\r\ncluster_enabled:${mode}\r\n`;
}

/** The user whose keys are limited has no channels. */
const channels = ({ request }: Draft) =>
  RIGHTS.has(request.rights) ? [] : request.subscribers.filter(({ kind }) => kind === 0);

const REPLIES: Readonly<Record<string, (draft: Draft) => Reply>> = {
  'WAIT 1 0': () => 0,
  'INFO replication cluster': info,
  'PUBSUB NUMSUB news': (draft) => [
    'news',
    channels(draft).find(({ name }) => name === 'news')?.count ?? 0,
  ],
  'PUBSUB CHANNELS': (draft) =>
    channels(draft)
      .map(({ name }) => name)
      .sort(),
};

export const NODE_CALLS = Object.keys(REPLIES).map((line) => line.split(' '));

/** Null: the words are none of them. */
export function aboutNodes(draft: Draft, words: readonly string[]): Reply {
  const line = words.join(' ');
  if (!Object.hasOwn(REPLIES, line)) return null;
  if (draft.level < SINCE.moreInScripts) fail('This Redis command is not allowed from script');
  return REPLIES[line]!(draft);
}
