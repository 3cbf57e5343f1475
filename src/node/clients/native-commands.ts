/** Describes a native client's request as a command, for INFO, SLOWLOG, MONITOR and CLIENT LIST. */
import { storeCommand } from '../../core/apply/table.ts';
import { newCommandView, readCommand } from '../../core/command.ts';
import { Arguments } from '../../core/commands/arguments.ts';
import { ListReader } from '../../core/engine/transactions/payload-reader.ts';
import type { RequestLane } from '../../core/protocol/requests.ts';
import { type Activity, type Shown, TAG } from '../../core/protocol/resp/activity/activity.ts';
import { COUNTED } from '../../core/protocol/resp/activity/counts.ts';
import { findCommand } from '../../core/protocol/resp/table.ts';
import { COMMAND_ROWS, commandRow, FIELD, isCall } from '../../core/protocol/wire.ts';
import type { Connection } from './connection.ts';

const REDIS_NAMES: Readonly<Record<string, string>> = { PUT: 'SET', INCREMENT: 'INCRBY' };

export class NativeCommands {
  readonly #activity: Activity;
  readonly #requests: RequestLane;
  /** This array and the next are indexed by the command byte. */
  readonly #numbers = new Uint16Array(256);
  readonly #shown: Shown[] = [];
  readonly #view = newCommandView();
  readonly #args = new Arguments();
  readonly #list = new ListReader(storeCommand);
  readonly #sender = { connection: 0, database: 0 };

  constructor(activity: Activity, requests: RequestLane) {
    this.#activity = activity;
    this.#requests = requests;
    for (const row of COMMAND_ROWS) {
      if (isCall(row.command)) continue;
      const word = REDIS_NAMES[row.name] ?? row.name;
      const name = word.toLowerCase();
      this.#numbers[row.command] = activity.counts.numberOf(name);
      this.#shown[row.command] = { name, flags: 0, word };
    }
  }

  /** Returns the row's tag, and may give the row a trace. */
  describe(connection: Connection, row: number): number {
    const number = this.#numbers[this.#requests.command[row]!]!;
    if (number !== COUNTED.NONE && !this.#activity.wants(number, connection.id)) return number;
    return this.#describeWords(connection, row, number);
  }

  #describeWords(connection: Connection, row: number, number: number): number {
    const requests = this.#requests;
    const command = requests.command[row]!;
    if (requests.error[row] !== null) return number;
    if (number === COUNTED.NONE) return this.#describeCall(connection, row);
    const { fields, operation } = commandRow(command)!;
    const args = this.#args;
    const view = this.#view;
    args.begin(requests.commands);
    if (operation !== 0) {
      readCommand(requests.commands, requests.at[row]!, requests.commandBytes, view);
      connection.database = view.database;
      if ((fields & FIELD.KEY) !== 0) args.push(view.keyAt, view.keyBytes);
      if (fields === (FIELD.KEY | FIELD.VALUE)) args.push(view.valueAt, view.valueBytes);
    }
    this.#show(this.#shown[command]!, args, connection);
    return this.#trace(number, this.#shown[command]!, args, row);
  }

  /** A call with several commands counts as EXEC, and its trace has the words of the first. */
  #describeCall(connection: Connection, row: number): number {
    const requests = this.#requests;
    const { counts } = this.#activity;
    const list = this.#list;
    const view = this.#view;
    const at = requests.at[row]!;
    const isLocal = requests.operation[row] === 0;
    if (isLocal) list.begin(requests.commands, at, at + requests.bytes[row]!);
    else {
      readCommand(requests.commands, at, requests.commandBytes, view);
      list.begin(requests.commands, view.valueAt, view.valueAt + view.valueBytes);
    }
    if (isLocal && list.commands > 1) return TAG.REJECTED;
    list.skipConditions();
    let tag = list.commands === 1 ? COUNTED.NONE : counts.numberOf('exec');
    for (let position = 0; position < list.commands; position++) {
      list.nextCommand(1);
      const command = findCommand(list.args);
      if (typeof command === 'function') return TAG.REJECTED;
      const number = counts.numberOf(command.name);
      if (list.commands > 1) counts.commands[number]!.calls++;
      connection.database = list.database;
      this.#show(command, list.args, connection);
      if (position === 0) tag = this.#trace(tag || number, command, list.args, row);
    }
    list.end();
    return tag;
  }

  #show(command: Shown, args: Arguments, { id, database }: Connection): void {
    this.#sender.connection = id;
    this.#sender.database = database;
    this.#activity.show(command, args, this.#sender);
  }

  #trace(number: number, command: Shown, args: Arguments, row: number): number {
    const trace = this.#activity.trace(number, command, args, this.#requests.connection[row]!);
    if (trace === null) return number;
    this.#requests.trace[row] = trace;
    return number | TAG.TRACED;
  }
}
