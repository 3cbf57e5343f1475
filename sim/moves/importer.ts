/**
 * The importer's twin. It takes the target over with the production machine. Then it sends the keys that
 * have changed as numbered batches with their position, as src/backup/standby/mirror.ts does.
 * Production code decides whether the source still has the history of that position.
 */
import { assert } from '../../src/base/assert.ts';
import { NOT_APPLIED } from '../../src/core/features/follow/phases.ts';
import type { Verdict } from '../../src/core/lineage.ts';
import { verdictOnMark } from '../../src/core/switch-over/history.ts';
import { type Mark, positionOf, spanOf } from '../../src/core/switch-over/marks.ts';
import { marksOf, type Statuses } from '../../src/core/switch-over/status.ts';
import { errorIn, isLock, type Words } from './site.ts';
import { callOf, type Pair, Tool } from './tool.ts';

const IDLE_MS = 30;
/** No lease ends by itself during a move. */
export const LEASE_MS = 3_600_000;

/** The changes on their way to one group of the target. */
interface GroupWriter {
  readonly group: number;
  readonly attempt: string;
  readonly marks: Map<string, Mark>;
  count: number;
  floor: number;
}

export class Importer {
  isAlive = true;
  readonly #pair: Pair;
  readonly #name: string;
  /** It is empty between two attempts. */
  #attempt = '';
  /** Whether the first attempt replaces a copy of another history. */
  #isForced: boolean;

  constructor(pair: Pair, isForced = false) {
    this.#pair = pair;
    this.#isForced = isForced;
    this.#name = pair.network.newName('importer');
    this.#begin(false);
  }

  get isBeginning(): boolean {
    return this.isAlive && this.#attempt === '';
  }

  #begin(hasBegun: boolean): void {
    this.#attempt = '';
    new Tool(this.#pair, { kind: 'begin', importer: this.#name, hasBegun }, 0).start((outcome) => {
      if (outcome?.kind === 'done') this.#copy(outcome.statuses);
      else this.isAlive = false;
    });
  }

  #copy(statuses: Statuses): void {
    const { network, source } = this.#pair;
    this.#attempt = statuses[0]!.attempt;
    const isReplacing =
      this.#isForced && marksOf(statuses).some((it) => this.#verdictOn(it) === 'other');
    this.#isForced = false;
    network.probes.sometimes('standby-replaced', isReplacing);
    const hasCopy =
      !isReplacing && source.groups.every((group) => spanOf(statuses, `${group}`) !== null);
    network.probes.sometimes('importer-resumed', hasCopy);
    const writers = statuses.map(
      ({ group, attempt, marks }): GroupWriter => ({
        group,
        attempt,
        marks: new Map(hasCopy ? marks : []),
        count: 0,
        floor: 0,
      }),
    );
    let waiting = writers.length;
    const ready = (): void => {
      if (--waiting === 0) for (const writer of writers) this.#follow(writer);
    };
    for (const writer of writers) {
      if (hasCopy) ready();
      else this.#send(writer, [['FLUSHALL']], ready);
    }
  }

  #isCurrent({ attempt }: GroupWriter): boolean {
    return this.isAlive && attempt === this.#attempt;
  }

  #follow(writer: GroupWriter): void {
    if (!this.#isCurrent(writer)) return;
    const { network, source } = this.#pair;
    const restMs = network.stream.between(1, network.strikes('pause', 20) ? 10 * IDLE_MS : IDLE_MS);
    const next = (): void => network.after(restMs, () => this.#follow(writer));
    const lost = [...writer.marks.values()].filter(
      (mark) => source.serves(Number(mark.source)) && this.#verdictOn(mark) === 'other',
    );
    const offsetOf = (group: number): number => writer.marks.get(`${group}`)?.offset ?? 0;
    const ahead = source.groups.filter(
      (it) => source.serves(it) && source.indexOf(it) > offsetOf(it),
    );
    if (lost.length > 0) this.#refuse(writer, lost);
    else if (ahead.length === 0) next();
    else
      this.#send(
        writer,
        ahead.flatMap((group) => this.#round(writer, group)),
        next,
      );
  }

  /** Where the log still has the entry, the real importer's replica compares the state hash too. */
  #verdictOn(mark: Mark): Verdict {
    const { source } = this.#pair;
    const [group, verdict] = [Number(mark.source), verdictOnMark(mark, source.historyAt(mark))];
    if (verdict !== 'unknown' || !source.hasEntry(group, mark.offset)) return verdict;
    return source.loggedAt(group, mark.offset).facts.hash === mark.facts!.hash ? 'same' : 'other';
  }

  /** Records the mismatch in the marks, and ends. */
  #refuse(writer: GroupWriter, lost: readonly Mark[]): void {
    for (const mark of lost) {
      writer.marks.set(mark.source, { ...mark, facts: { ...mark.facts!, hasDiverged: true } });
    }
    this.#pair.network.tell(null, () => `${this.#name} finds another history`);
    this.#send(writer, [], () => {
      this.isAlive = false;
    });
  }

  /** Takes the writer to a later index of this group of the source. */
  #round(writer: GroupWriter, group: number): Words[] {
    const { network, oracle, source, target } = this.#pair;
    const [before, tip] = [writer.marks.get(`${group}`), source.indexOf(group)];
    const isSure = before === undefined || this.#verdictOn(before) === 'same';
    network.probes.sometimes('history-unknown', !isSure);
    const from = before?.offset ?? null;
    const isPart = from !== null && isSure && network.stream.permille(200);
    const offset = isPart ? network.stream.between(from + 1, tip) : tip;
    const { facts } = source.loggedAt(group, offset);
    writer.marks.set(`${group}`, {
      source: `${group}`,
      history: source.id,
      offset,
      database: 0,
      facts,
    });
    writer.floor = Math.max(writer.floor, facts.revision);
    const keys = oracle.keysIn(target, writer.group).filter((key) => source.groupOf(key) === group);
    return keys.flatMap((key): Words[] => {
      const { value } = oracle.versions.at(key, offset);
      const held = from === null ? null : oracle.versions.at(key, from).value;
      if (isSure && value === held) return [];
      if (value === null) return [['DEL', key]];
      if (!isLock(key)) return [['SET', key, value]];
      return [
        ['DEL', key],
        ['LEASE', 'GRANT', key, LEASE_MS],
        ['FOLLOW', 'TOKEN', key, value],
      ];
    });
  }

  #send(writer: GroupWriter, commands: readonly Words[], then: () => void): void {
    if (!this.#isCurrent(writer)) return;
    const [{ network, target }, { group, attempt, count, marks, floor }] = [this.#pair, writer];
    const head = ['FOLLOW', 'APPLY', group, attempt, count, count + 1, positionOf(marks), floor];
    const apply = () => errorIn(target.write(group, [head, ...commands]));
    network.send(callOf(target, group, apply), (answer) => {
      if (!this.#isCurrent(writer)) return;
      if (answer === null) return network.after(IDLE_MS, () => this.#send(writer, commands, then));
      const error = answer.value;
      // A standby that was put back lacks changes that it has confirmed.
      const isSetBack = error === NOT_APPLIED.EARLY && this.#pair.oracle.wasStandbySetBack;
      if (error === NOT_APPLIED.OTHER_ATTEMPT || isSetBack) return this.#begin(true);
      assert(
        error === null || error === NOT_APPLIED.REPEATED,
        'standby-prefix',
        `a batch got ${error}`,
      );
      writer.count++;
      then();
    });
    if (network.strikes('crash', 10)) this.isAlive = false;
  }
}
