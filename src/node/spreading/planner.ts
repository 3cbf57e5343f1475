/**
 * With several groups: finds where a client's request runs (ADR 0040).
 *
 * 1. A request whose keys have one owner goes there unchanged.
 * 2. A lone command that need not be atomic is spread over its groups (spread.ts).
 * 3. Any other request with several owners is refused. That includes every MULTI.
 */
import type { GroupId } from '../../base/units.ts';
import { newCommandView, readCommand } from '../../core/command.ts';
import type { Arguments } from '../../core/commands/arguments.ts';
import { CONDITION_KIND } from '../../core/commands/payload.ts';
import { ListReader } from '../../core/commands/payload-reader.ts';
import { COMMAND, type Command, hasFlag, someKey } from '../../core/commands/row.ts';
import { Ring } from '../../core/router/ring.ts';
import { hasTarget, usesKey } from '../../core/transaction.ts';
import { TxReader } from '../../core/transaction-reader.ts';
import { CATALOG_GROUP, isCommandList, isTransaction, OPERATION } from '../../core/types.ts';
import type { RoutedRequest } from '../requests/batch.ts';
import type { NodeState } from '../state.ts';
import { SessionSpread } from './group-sessions.ts';
import { ScriptSpread } from './script-groups.ts';
import { isForAllGroups, splitStep, splitWords, toAllGroups } from './splits.ts';
import type { Spread } from './spread.ts';

export type Plan = GroupId | Spread | 'CROSSSLOT';

const NONE = -1;

/** Other messages go through the catalog's group, which every node has. So they keep one order. */
const isByChannel = ({ name }: Command, args: Arguments): boolean =>
  name === 'spublish' || Ring.hasTag(args.view(1));

/** It reuses its readers, because it sees every request. */
export class Planner {
  readonly sessions = new SessionSpread();
  readonly scripts = new ScriptSpread();
  /** The COMMAND bits of the last request. */
  flags = 0;
  mayLoadScripts = false;
  readonly #view = newCommandView();
  readonly #list = new ListReader();
  readonly #steps = new TxReader();
  #ring: Ring | null = null;
  #owner = NONE;
  #hasOthers = false;

  /** The protocol has validated the request. */
  plan(node: NodeState, request: RoutedRequest, isExec: boolean): Plan {
    const { source, at, bytes, operation } = request;
    const view = this.#view;
    readCommand(source, at, at + bytes, view);
    this.#ring = node.ring;
    this.#owner = NONE;
    this.#hasOthers = false;
    this.flags = 0;
    this.mayLoadScripts = false;
    if (isCommandList(operation)) return this.#planWords(node, request, isExec);
    if (isTransaction(operation)) return this.#planSteps(node, request);
    if (operation === OPERATION.OPEN_SESSION) return this.sessions.open(node);
    if (operation === OPERATION.CLOSE_SESSION) return this.sessions.close(node, request);
    return node.ring!.ownerOf(source, view.keyAt, view.keyAt + view.keyBytes);
  }

  #noteGroup(group: number): void {
    if (this.#owner === NONE) this.#owner = group;
    else if (this.#owner !== group) this.#hasOthers = true;
  }

  #noteKey(source: Uint8Array, at: number, bytes: number): void {
    this.#noteGroup(this.#ring!.ownerOf(source, at, at + bytes));
  }

  readonly #noteWord = ({ source, at, bytes }: Arguments, word: number): boolean => {
    this.#noteKey(source, at[word]!, bytes[word]!);
    return this.#hasOthers;
  };

  /** A step on all keys may name a key, and then acts only on that key's group. */
  #planSteps(node: NodeState, request: RoutedRequest): Plan {
    const { source } = request;
    const { valueAt, valueBytes } = this.#view;
    const step = this.#steps;
    step.begin(source, valueAt, valueAt + valueBytes);
    while (step.next()) {
      if (!usesKey(step.operation) && isForAllGroups(step)) {
        return step.conditions + step.commands > 1 ? 'CROSSSLOT' : splitStep(node, request, step);
      }
      this.#noteKey(source, step.keyAt, step.keyBytes);
      if (hasTarget(step.operation)) this.#noteKey(source, step.valueAt, step.valueBytes);
    }
    return this.#hasOthers ? 'CROSSSLOT' : (this.#owner as GroupId);
  }

  #planWords(node: NodeState, request: RoutedRequest, isExec: boolean): Plan {
    const { source } = request;
    const { valueAt, valueBytes } = this.#view;
    const list = this.#list;
    list.begin(source, valueAt, valueAt + valueBytes);
    // A key that is only observed may be of any group: the others do not touch it.
    for (let left = list.conditions; left > 0; left--) {
      list.nextCondition();
      if (list.kind === CONDITION_KIND.REVISION) this.#noteKey(source, list.keyAt, list.keyBytes);
    }
    const isAtomic = isExec || this.#owner !== NONE;
    let keyless = CATALOG_GROUP;
    let [counts, loads, spanning] = [0, 0, 0];
    for (let left = list.commands; left > 0; left--) {
      const command = list.next();
      this.flags |= command.flags;
      if (hasFlag(command, COMMAND.CATALOG)) return CATALOG_GROUP;
      if (command.name === 'dbsize') counts++;
      if (command.name === 'script|load' || command.name === 'script|flush') loads++;
      this.mayLoadScripts ||= command.name === 'eval' || loads > 0;
      if (this.#spansGroups(command, list.args)) spanning++;
      else keyless = this.#noteCommand(command, list.args) || keyless;
    }
    // A restore gives each group its scripts itself.
    if ((this.flags & COMMAND.RESTORES) !== 0) this.mayLoadScripts = false;
    if (loads === list.commands && this.#owner === NONE) return this.scripts.toAll(node, request);
    if (spanning === 0 && !this.#hasOthers) {
      return this.#owner === NONE ? keyless : (this.#owner as GroupId);
    }
    if (isAtomic) return 'CROSSSLOT';
    if (counts === list.commands) return toAllGroups(node, request);
    return list.commands === 1 ? splitWords(node, request) : 'CROSSSLOT';
  }

  #spansGroups(command: Command, args: Arguments): boolean {
    if (command.name === 'range') return !Ring.hasTag(args.view(1));
    // A restore declares the indexes of one group at a time.
    if (command.group === 'index') return (this.flags & COMMAND.RESTORES) === 0;
    return command.name === 'script|flush' || hasFlag(command, COMMAND.SPANS_KEYS);
  }

  /** Returns the group that the command asks for if its request has no key. */
  #noteCommand(command: Command, args: Arguments): GroupId {
    const ring = this.#ring!;
    someKey(command, args, this.#noteWord);
    if (command.name === 'range') this.#noteWord(args, 1);
    else if (hasFlag(command, COMMAND.PUBLISHES) && isByChannel(command, args))
      return ring.ownerOf(args.view(1), 0, args.bytes[1]!);
    else if (hasFlag(command, COMMAND.SCRIPT)) return ring.ownerOf(args.source, 0, 0);
    else if (hasFlag(command, COMMAND.RESTORES)) {
      const named = args.integer(2) ?? NONE;
      if (named >= 0 && named < ring.groups) this.#noteGroup(named);
    }
    return CATALOG_GROUP;
  }
}
