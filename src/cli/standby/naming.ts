/**
 * Makes every message of `kv standby` name both clusters. Most come from code that imports and backups
 * share, and that knows only one side.
 */

import { CommandError } from '../../client/access.ts';
import { type Address, addressText } from '../../client/address.ts';
import { Progress } from '../../terminal/progress.ts';
import { Account } from '../../transfer/account.ts';
import { runTransfer } from '../../transfer/failure.ts';
import { partsOfUrl } from '../import/cluster.ts';

class NamingProgress extends Progress {
  readonly #names: readonly string[];

  constructor(sides: readonly (readonly Address[])[]) {
    super();
    this.#names = sides.map((nodes) => nodes.map((node) => addressText(node)).join(','));
  }

  named(text: string): string {
    if (this.#names.every((name) => text.includes(name))) return text;
    return `${text} (source ${this.#names[0]}, standby ${this.#names[1]})`;
  }

  override say(line: string): void {
    super.say(this.named(line));
  }
}

export async function runNamingBoth(
  url: string,
  to: readonly Address[],
  run: (account: Account) => Promise<number>,
): Promise<void> {
  const source = partsOfUrl(url);
  // The command refuses such a URL without showing it, because it may hold a password.
  if (source === null) return await runTransfer(run);
  const progress = new NamingProgress([source.nodes, to]);
  await runTransfer(run, new Account(progress)).catch((error) => {
    if (!(error instanceof CommandError)) throw error;
    throw Object.assign(error, { detail: progress.named(error.detail) });
  });
}
