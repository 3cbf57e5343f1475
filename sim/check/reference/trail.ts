/**
 * The audit trail, in the format of docs/internals/formats/catalog.md. The checker compares its records like
 * keys. So on every replica, an action that has an author and has taken effect has its record, and
 * nothing else has.
 */
import { COMMAND_FLAG } from '../../../src/core/command.ts';
import type { TextCommand } from './commands.ts';
import { CATALOG, type KeySpace, NEVER } from './key-space.ts';

export const KINDS =
  'users settings members functions flush delete restore backup cutover promote'.split(' ');
export const KEPT = 256;

export type Action = readonly [kind: string, database: number | null, words: readonly string[]];

type Show = (rest: readonly string[], database: number) => Action;

const shown = (
  kind: string,
  name: string,
  show = (rest: readonly string[]) => rest,
): [string, Show] => [name, (rest) => [kind, null, [...name.split(' '), ...show(rest)]]];

const redacted = (rest: readonly string[]) =>
  rest.map((word) => ('#!<>'.includes(word[0] ?? ' ') ? `${word[0]}(redacted)` : word));
const untilFrom = (rest: readonly string[]) =>
  rest.includes('FROM') ? rest.slice(0, rest.indexOf('FROM')) : rest;
const withName = (rest: readonly string[]) => [
  ...rest.slice(0, -1),
  ...(/\bname=["']?(\w+)/i.exec(rest.at(-1)!.slice(0, 257).split('\n')[0]!)?.slice(1) ?? []),
];

/** By the name of their row. Each gets the words after the name. */
export const AUDITED: ReadonlyMap<string, Show> = new Map<string, Show>([
  ...['SETUSER', 'DELUSER'].map((it) => shown('users', `ACL ${it}`, redacted)),
  ...['ADDUSER', 'PASSWD'].map((it) => shown('users', `ETCDAUTH ${it}`, redacted)),
  ...'ENABLE DISABLE DELUSER GRANTROLE REVOKEROLE ADDROLE DELROLE GRANTKEYS REVOKEKEYS'
    .split(' ')
    .map((it) => shown('users', `ETCDAUTH ${it}`)),
  ...['REVOKE', 'UNREVOKE'].map((it) => shown('users', `CERTIFICATE ${it}`)),
  ...['ADD', 'REMOVE', 'MOVE'].map((it) => shown('members', `MEMBER ${it}`, untilFrom)),
  shown('settings', 'GROUPS SET'),
  shown('settings', 'SETTINGS SET'),
  shown('settings', 'EVICTION SET'),
  shown('settings', 'NOTIFICATIONS SET'),
  shown('functions', 'FUNCTION LOAD', withName),
  shown('functions', 'FUNCTION DELETE'),
  ...['FLUSH', 'RESTORE'].map((it) => shown('functions', `FUNCTION ${it}`, () => [])),
  ...['BEGIN', 'END'].map((it) => shown('restore', `BACKUP ${it}`, (rest) => [rest[1]!])),
  ...['BEGIN', 'TAKEOVER', 'MOVEIN', 'END', 'SEAL', 'CLAIM', 'UNSEAL', 'REJOIN'].map((it) =>
    shown('cutover', `FOLLOW ${it}`, (rest) => [rest[1]!]),
  ),
  shown('promote', 'FOLLOW PROMOTE', (rest) => [rest[1]!]),
  shown('users', 'FOLLOW DELUSER', redacted),
  shown('settings', 'FOLLOW SETTING'),
  ['AUDIT NOTE', ([kind, ...words]) => [kind!, null, words]],
  ['AUDIT DELETING', ([pattern], database) => ['delete', database, ['DELETE', pattern!]]],
]);

export function noteFlush(actions: Action[], database: number | null): void {
  if (actions.some(([kind, other]) => kind === 'flush' && other === database)) return;
  actions.push(['flush', database, [database === null ? 'FLUSHALL' : 'FLUSHDB']]);
}

interface Moment {
  readonly keys: KeySpace;
  readonly time: number;
  readonly clockOffset: number;
  readonly revision: number;
}

/** Call it after a command that has taken a revision. */
export function record(store: Moment, { flags, key }: TextCommand, actions: readonly Action[]) {
  if ((flags & COMMAND_FLAG.AUTHOR) === 0) return;
  const { keys, revision } = store;
  const text = (flags & COMMAND_FLAG.TICKET) === 0 ? key : key.slice(0, -24);
  const [node = '', id = '', address = '', user = ''] = text.split(' ');
  const author = [/^\d{1,9}$/.test(node) ? Number(node) : 0, id, address, user];
  const time = Math.max(0, store.time - store.clockOffset);
  const put = (name: string, value: string) =>
    keys.set(CATALOG, name, { value, revision, deadline: NEVER });
  for (const [kind, database, all] of actions) {
    const words = [...all.slice(0, 32), ...(all.length > 32 ? ['...'] : [])].map((word) =>
      word.length > 256 ? `${word.slice(0, 256)}...` : word,
    );
    const count = Number(keys.databases[CATALOG]!.get(`@${kind}`)?.value ?? 0);
    const fields = [kind, time, revision, ...author, database, words];
    put(`@${kind} ${count % KEPT}`, JSON.stringify(fields));
    put(`@${kind}`, `${count + 1}`);
  }
}
