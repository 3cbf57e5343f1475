/** Reads the ACL rules of a Redis user, from ACL LIST or from a file of its configuration. */

import { commandIn, UNKNOWN_NAME } from '../../core/access/command-rules.ts';
import { isUserName } from '../../core/access/record.ts';
import { applyRule, newAccount, PASSWORDS_MAX, rightsOf } from '../../core/access/rules.ts';
import { isCommandName } from '../../core/protocol/resp/table.ts';

export interface RedisUser {
  readonly name: string;
  readonly isEnabled: boolean;
  /** It has the rule `nopass`. */
  readonly isOpen: boolean;
  /** The rules that give it a password, each `>password` or `#hash`. */
  readonly passwords: readonly string[];
  /** It may run every command, on every key and channel. */
  readonly hasAllRights: boolean;
  /** Each names what ACL SETUSER would refuse in a cluster, and why. None shows a password or its hash. */
  readonly refused: readonly string[];
}

/** Another word that is refused may be a mistyped password. */
const PUBLIC_RULE = /^([+\-~%&(]|db=|resetdbs$)/i;

/** `words` follow the word `user`. A selector may be spread over several of them. */
export function redisUserOf([name = '', ...words]: readonly string[]): RedisUser {
  const account = newAccount();
  const refused: string[] = [];
  let passwords: string[] = [];
  for (const rule of withWholeSelectors(words)) {
    if (/^(nopass|resetpass|reset)$/i.test(rule)) passwords = [];
    if (/^[>#]/.test(rule)) {
      passwords.push(rule);
      account.isOpen = false;
      continue;
    }
    const command = commandIn(rule);
    const cause = rule.startsWith('(')
      ? 'There are no selectors'
      : (applyRule(account, rule) ??
        (command === null || isCommandName(command) ? null : UNKNOWN_NAME));
    const shown = PUBLIC_RULE.test(rule) ? `the rule ${rule}` : 'one of its rules';
    if (cause !== null) refused.push(`${shown}: ${cause}`);
  }
  const hasAllRights = refused.length === 0 && rightsOf(account).isAll;
  if (passwords.length > PASSWORDS_MAX) {
    refused.unshift(`its passwords: A user has at most ${PASSWORDS_MAX}`);
  }
  if (!isUserName(name)) refused.unshift('its name: Use letters, digits and _.@+=,/-');
  const { isEnabled, isOpen } = account;
  return { name, isEnabled, isOpen, passwords, hasAllRights, refused };
}

function withWholeSelectors(words: readonly string[]): string[] {
  const rules: string[] = [];
  for (const word of words) {
    const last = rules.at(-1) ?? '';
    const continues = last.startsWith('(') && !last.endsWith(')') && !/^[<>#!]/.test(word);
    rules.push(continues ? `${rules.pop()} ${word}` : word);
  }
  return rules;
}

/** `line` is one of ACL LIST. */
export const listedUserOf = (line: string): RedisUser => redisUserOf(line.split(' ').slice(1));

/** Whether it is the user default as every new server and every new cluster has it. */
export const isStockUser = ({ name, isEnabled, isOpen, hasAllRights }: RedisUser): boolean =>
  name === 'default' && isEnabled && isOpen && hasAllRights;
