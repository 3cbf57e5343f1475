/**
 * Imports append-only files. It checks them all, and then replays them as a follower of Redis would.
 *
 * A command depends on the keys before it, also on overdue ones. So the cluster must be empty, and
 * refuses other writers and holds expiry until the end.
 */

import { EXIT } from '../../base/exit.ts';
import { AOF_IMPORTER } from '../../core/features/follow/public.ts';
import { countText } from '../../terminal/progress.ts';
import type { Account } from '../account.ts';
import { demandWhole, TransferFailure } from '../failure.ts';
import { refusing } from '../files/input-file.ts';
import { FileFault } from '../files/records.ts';
import type { Fence } from '../follow/fence.ts';
import { fill } from '../follow/fill.ts';
import type { CommandSink } from '../follow/sink.ts';
import { lackOf, roomBehind } from '../safety/room.ts';
import { reportStalled } from '../search-indexes.ts';
import type { AofFile } from './aof-file.ts';

const OWN_KEYS = { kind: 'own-attempt', importer: AOF_IMPORTER } as const;

export class AofImport {
  /** The last file's incomplete end was left out, as --skip-cut-tail asks. */
  hasSkipped = false;
  readonly #files: readonly AofFile[];
  readonly #account: Account;

  constructor(files: readonly AofFile[], account: Account) {
    this.#files = files;
    this.#account = account;
  }

  get summary(): string {
    const sum = (of: 'keys' | 'commands') => this.#files.reduce((all, it) => all + it[of], 0);
    return `${countText(sum('keys'), 'key')} and ${countText(sum('commands'), 'command')}`;
  }

  async check(skipsCutTail: boolean): Promise<void> {
    const writer = (await this.#files[0]?.writer()) ?? 'unknown';
    for (const file of this.#files) {
      const refuse = refusing(file.path, 'byte');
      await file.check(writer).catch(refuse);
      if (file.end === file.length) continue;
      const isLast = file === this.#files.at(-1);
      if (!isLast || !skipsCutTail) {
        const advice = isLast ? '. --skip-cut-tail leaves that out, as Redis does' : '';
        refuse(new FileFault(`it ends inside a command or a transaction${advice}`, file.end));
      }
      const rest = `${countText(file.length - file.end, 'byte')} from byte ${file.end} on`;
      this.#account.progress.print(`${file.path}\tcut tail\t${rest}`);
      this.hasSkipped = true;
    }
    demandWhole(this.#account, 'Nothing was imported.');
  }

  async write(fence: Fence): Promise<void> {
    const clear = (sink: CommandSink) => sink.reset(OWN_KEYS);
    const write = (sink: CommandSink) => this.#replay(sink);
    await fill(fence, { importer: AOF_IMPORTER, clear, write }, this.#account.progress);
  }

  async #replay(sink: CommandSink): Promise<void> {
    let base = 0;
    for (const file of this.#files) {
      await file.replay(sink, base).catch(refusing(file.path, 'byte'));
      base += file.end;
    }
    await sink.drain();
    await demandReplayed(sink.fence, base);
    reportStalled(await sink.fence.awaitIndexes(this.#account.progress), this.#account);
  }
}

/** The files do not tell how many keys their commands leave, so each group is asked for its position. */
async function demandReplayed(fence: Fence, end: number): Promise<void> {
  const late = (await fence.statuses()).find(
    ({ marks }) => marks.get(AOF_IMPORTER)?.offset !== end,
  );
  const fault = late
    ? `group ${late.group} of ${fence.name} lacks the last commands`
    : lackOf(fence, await roomBehind(fence), ({ evicts }) => evicts);
  if (fault !== null) throw new TransferFailure(EXIT.ERROR, `${fault}. Import the files again.`);
}
