/** The users as ACL LIST has them, and as `kv user list` prints them. */
import { RIGHT } from '../../core/access/categories.ts';
import { commandRules } from '../../core/access/command-rules.ts';
import { ACCESS, EVERY_DATABASE } from '../../core/access/rights.ts';
import {
  type Account,
  accountOf,
  channelRule,
  keyRule,
  rightsOf,
  rulesForEtcd,
} from '../../core/access/rules.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { actsAsAdmin, mayRun } from '../../core/protocol/resp/table.ts';
import { column, type OutputForm, textIn } from '../../terminal/output.ts';
import { escapeControls, shellWord } from '../../terminal/quoting.ts';
import type { AdminConnections } from './cluster.ts';

export type Accounts = ReadonlyMap<string, Account>;

export async function readAccounts(admin: AdminConnections): Promise<Accounts> {
  const { items } = await admin.call(['ACL', 'LIST'], { isRepeatable: true });
  return new Map(
    items.map((item) => {
      const [, name, ...rules] = textOf(item)!.split(' ');
      return [name!, accountOf(rules)!];
    }),
  );
}

const utf8 = (bytes: string): string => Buffer.from(bytes, 'latin1').toString();

function rowOf([name, account]: readonly [string, Account]) {
  const { isEnabled, isOpen, passwords, keys, channels } = account;
  const rights = rightsOf(account);
  return {
    name,
    enabled: isEnabled,
    needsPassword: !isOpen,
    passwords: passwords.length,
    admin: actsAsAdmin(rights),
    backup: rights.has(RIGHT.BACKUP),
    keys: [...keys.map(keyRule), ...rulesForEtcd(account)].map(utf8),
    channels: channels.map((grant) => utf8(channelRule(grant))),
    commands: commandRules(account),
  };
}

function cellsOf(row: ReturnType<typeof rowOf>): string[] {
  const lists = [row.keys, row.channels, row.commands];
  return [
    row.name,
    row.enabled ? 'on' : 'off',
    row.needsPassword ? `${row.passwords}` : 'not needed',
    row.admin ? 'yes' : 'no',
    ...lists.map((rules) => rules.join(' ') || '-'),
  ];
}

const TITLES = ['USER', 'STATE', 'PASSWORDS', 'ADMIN', 'KEYS', 'CHANNELS', 'COMMANDS'];
const COLUMNS = TITLES.map((title) => column(title));

export function accountsText(accounts: Accounts, form: OutputForm): string {
  const items = [...accounts].map(rowOf);
  return textIn(form, { columns: COLUMNS, rows: items.map(cellsOf), items });
}

/** What a user may still do after a revoke. */
export function remainsText(name: string, account: Account): string {
  const { keys, channels, commands, admin, backup } = rowOf([name, account]);
  const lists = Object.entries({ keys, channels })
    .filter(([, rules]) => rules.length > 0)
    .map(([title, rules]) => `${title} ${escapeControls(rules.join(' '))}`);
  const held = [...(admin ? ['admin'] : []), ...(backup ? ['backup'] : []), ...lists];
  if (held.length === 0) return `${name} has no keys or channels left\n`;
  const text = `${name} still has: ${held.join('; ')}; commands ${commands.join(' ')}\n`;
  const rights = rightsOf(account);
  const mayFlush =
    mayRun(rights, 'flushall') && rights.allowsKeys(ACCESS.WRITE, EVERY_DATABASE, '');
  if (!mayFlush) return text;
  return `${text}That allows FLUSHALL. To take all keys too: kv user revoke ${shellWord(name)} --all\n`;
}

/** A grant adds no category beside commands that were chosen by name, so it says which the user has. */
export function limitsText(name: string, account: Account): string {
  const isChosen = account.exceptions.some((rule) => rule[0] === '+');
  if (!isChosen || rightsOf(account).has(RIGHT.READ | RIGHT.WRITE)) return '';
  const { commands } = rowOf([name, account]);
  return `${name} has the commands ${commands.join(' ')}; add others with --command\n`;
}
