/** The record of users while one ETCDAUTH changes it. Only the lines that it asks for are parsed. */
import { ROLE_PREFIX, roleRule } from '../../../access/etcd-rules.ts';
import { DEFAULT_USER, nameIn, readLine, recordOf, writeLine } from '../../../access/record.ts';
import { type Account, accountOf, newAccount, rulesOf } from '../../../access/rules.ts';

/** Whether etcd's API takes this name for a user. */
export const isUnreserved = (name: string): boolean =>
  name !== DEFAULT_USER && !name.startsWith(ROLE_PREFIX);

export class Accounts {
  readonly #lines: Map<string, string>;
  /** The caller may change these in place. */
  readonly #parsed = new Map<string, Account>();

  readonly level: number;

  constructor(lines: readonly string[], level: number) {
    this.level = level;
    this.#lines = new Map(lines.map((line) => [nameIn(line), line]));
  }

  get default(): Account {
    return this.#find(DEFAULT_USER)!;
  }

  user(name: string): Account | null {
    return isUnreserved(name) ? this.#find(name) : null;
  }

  role(name: string): Account | null {
    const account = this.#find(ROLE_PREFIX + name);
    return account?.isEtcdManaged === true ? account : null;
  }

  /** Returns false if the name is taken. */
  add(name: string, fields: Partial<Account>): boolean {
    if (this.#lines.has(name)) return false;
    this.#parsed.set(name, { ...newAccount(), isEtcdManaged: true, ...fields });
    return true;
  }

  remove(name: string): void {
    this.#lines.delete(name);
    this.#parsed.delete(name);
  }

  revokeFromAll(role: string): void {
    for (const [name, line] of this.#lines) {
      if (!line.includes(` ${roleRule(role)} `)) continue;
      const account = this.#find(name)!;
      account.etcdRoles = account.etcdRoles.filter((other) => other !== role);
    }
  }

  /** `revision` becomes that of the added users. */
  toRecord(revision: number): string {
    const lines = new Map(this.#lines);
    for (const [name, account] of this.#parsed) {
      const created = lines.has(name) ? readLine(lines.get(name)!).created : revision;
      lines.set(name, writeLine({ name, created, rules: rulesOf(account) }));
    }
    return recordOf([...lines.values()]);
  }

  #find(name: string): Account | null {
    const line = this.#lines.get(name);
    if (line === undefined) return null;
    if (!this.#parsed.has(name)) this.#parsed.set(name, accountOf(readLine(line).rules)!);
    return this.#parsed.get(name)!;
  }
}
