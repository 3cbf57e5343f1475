/**
 * The file `applying` tells the next start in which entry the process was killed. Neither V8 nor the
 * kernel lets a process that is out of memory say so itself.
 *
 * 1. An entry is noted while it is paused, if it is large or has done much work. So an ordinary
 *    entry costs no system call, and an ordinary kill finds no entry in the file.
 * 2. An entry may also kill the process within one turn. It then does so again in the replay of the
 *    next start. So the file also says whether the replay has ended, and the start after an
 *    unfinished replay notes each entry of its own replay before it runs.
 * 3. The file is never synced, because the page cache outlives the process. After a reboot it may be
 *    out of date, so it counts only with the kernel's current boot id.
 * 4. A node that ends by itself removes the file. Only a log line depends on the file, so a node
 *    that cannot read or write it goes on.
 */

import fs from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { replayTest } from '../catalog.ts';
import type { DaemonLog } from '../log/log.ts';
import type { NodeFacts } from '../node-facts.ts';
import { killedText, type NamedEntry, nameRunningEntry, recoverCommand } from './report.ts';

type Facts = NodeFacts<'groups' | 'phase' | 'running' | 'storeOut'>;

export const NOTE_FILE = 'applying';
const BOOT_ID_FILE = '/proc/sys/kernel/random/boot_id';
/** An entry is large or long from these sizes on. A turn does 4 Mi units of work. */
const LARGE_BYTES = 8 * 1024 * 1024;
const LONG_WORK = 32 * 1024 * 1024;

/** The file's first line, as JSON. The rest of a longer, earlier line may follow it. */
interface Note {
  readonly boot: string | null;
  readonly isReplaying: boolean;
  readonly entry: NamedEntry | null;
}

export class EntryNote {
  /** `look` has work even if no entry is paused. */
  isActive = true;
  readonly #node: Facts;
  readonly #path: string;
  readonly #boot = attempt(() => fs.readFileSync(BOOT_ID_FILE, 'latin1').trim());
  #descriptor: number | null;
  #noted: Uint8Array | null = null;
  #isReplaying = true;
  readonly #hasReplayed: () => boolean;

  /** Logs what the last run has left. Call it before the node's first turn. */
  constructor(node: Facts, directory: string, log: DaemonLog) {
    this.#node = node;
    this.#hasReplayed = replayTest(node);
    this.#path = join(directory, NOTE_FILE);
    const { entry, isReplaying } = this.#read();
    if (entry && Number.isInteger(entry.group) && Number.isInteger(entry.index)) {
      const fields = { ...entry, recover: recoverCommand(directory, entry) };
      const line = { component: 'node', event: 'node.killed-in-entry', ...fields } as const;
      log.warn(line, killedText(directory, entry));
    }
    if (isReplaying === true) node.running.onBegin = () => this.#write(node.running.entry);
    this.#descriptor = attempt(() => fs.openSync(this.#path, 'w', 0o600));
    this.#write(null);
  }

  /** Call it after a turn, if `isActive` or an entry is paused. */
  look(): void {
    const { running, phase } = this.#node;
    const { entry, work } = running;
    const endsReplay = this.#isReplaying && phase === 'serving' && this.#hasReplayed();
    if (endsReplay) {
      this.#isReplaying = false;
      running.onBegin = null;
    }
    const isCostly = entry !== null && (entry.length >= LARGE_BYTES || work >= LONG_WORK);
    const wanted = isCostly || running.onBegin !== null ? entry : null;
    if (endsReplay || wanted !== this.#noted) this.#write(wanted);
  }

  close(): void {
    const descriptor = this.#descriptor;
    this.#descriptor = null;
    if (descriptor !== null) attempt(() => fs.closeSync(descriptor));
    attempt(() => fs.unlinkSync(this.#path));
  }

  #read(): Partial<Note> {
    const note = attempt(() => JSON.parse(fs.readFileSync(this.#path, 'utf8').split('\n')[0]!));
    return note?.boot === this.#boot ? note : {};
  }

  /** `running` is the node's running entry, or null to note none. */
  #write(running: Uint8Array | null): void {
    this.#noted = running;
    this.isActive = this.#isReplaying || running !== null;
    const descriptor = this.#descriptor;
    if (descriptor === null) return;
    const entry = running === null ? null : nameRunningEntry(this.#node);
    const note: Note = { boot: this.#boot, isReplaying: this.#isReplaying, entry };
    attempt(() => fs.writeSync(descriptor, `${JSON.stringify(note)}\n`, 0));
  }
}
