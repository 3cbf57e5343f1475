/**
 * Adds the flags that reach a cluster to the commands that a message advises.
 *
 * Without them, a pasted `kv config set feature-level 9` would change the cluster at the default
 * address, which may be another one. Nodes and the table of errors cannot know those flags, so
 * they are added when `kv` prints the message. Commands that only read stay short.
 */

import { shellWord } from './quoting.ts';

/** For a cluster below the lowest served feature level, which cannot upgrade node by node. */
export const OLDER_CLUSTERS = 'Before you upgrade, read docs/operate/upgrades.md#older-clusters';

export interface AdviceTarget {
  /** The values of --to and --http. Null: the user has not given that flag. */
  readonly to: string | null;
  readonly http: string | null;
  /** The flags of TLS and login, with their values. */
  readonly access: readonly string[];
}

const WORD = "(?:[^\\s`')]|'[^']*'|\\\\')+";
const OVER_HTTP = [
  `config set [a-z][\\w-]* ${WORD}(?: --force)?`,
  `member move \\d+ ${WORD}`,
  `member add \\d+ ${WORD} --learner`,
  'member remove \\d+',
  'group (?:pause|resume)-healing',
];
const OVER_CLIENT_PORT = [
  'user add admin --admin',
  'user disable default',
  `user revoke ${WORD} --all`,
  `tls revoke \\w+`,
];
/** These name their nodes themselves, and lack only the flags of TLS and login. */
const WITH_NODES = `(?:member add|config set) ${WORD} ${WORD} --(?:to|nodes) ${WORD}`;

/** A whole command ends at a backtick, at a bracket or with its line. */
const CHANGING_COMMAND = new RegExp(
  `\\bkv (?:(${OVER_HTTP.join('|')})|(${WITH_NODES})|${OVER_CLIENT_PORT.join('|')})(?=[\`)]|$)`,
  'gm',
);

let targetOfCommand: (() => AdviceTarget) | null = null;

/** Names the cluster of the running command. Null: it has none, or works on two. */
export function setAdviceTarget(target: (() => AdviceTarget) | null): void {
  targetOfCommand = target;
}

/** By default the advice is about the cluster of the running command. */
export function withTarget(text: string, target = targetOfCommand?.() ?? null): string {
  if (target === null) return text;
  const { to, http, access } = target;
  return text.replace(CHANGING_COMMAND, (command, overHttp?: string, withNodes?: string) => {
    const nodes = overHttp && http ? ['--http', http] : to && !withNodes ? ['--to', to] : [];
    return [command, ...[...nodes, ...access].map(shellWord)].join(' ');
  });
}
