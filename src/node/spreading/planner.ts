/**
 * With several groups: finds where a client's request runs (ADR 0040).
 *
 * 1. A request whose keys have one owner goes there unchanged.
 * 2. A lone command that need not be atomic is spread over its groups (spread.ts).
 * 3. Any other request with several owners is refused. That includes every MULTI.
 */
import type { GroupId } from '../../base/units.ts';
import { COMMAND } from '../../core/commands/row.ts';
import { RESP_FLAG } from '../../core/protocol/resp/state.ts';
import { CATALOG_GROUP, isTransaction, OPERATION } from '../../core/types.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import { NO_OWNER, SEVERAL_OWNERS, type Summary } from '../requests/summary.ts';
import { SessionSpread } from './group-sessions.ts';
import { ScriptSpread } from './script-groups.ts';
import { splitStep, splitWords, toAllGroups } from './splits.ts';
import type { Spread } from './spread.ts';
import type { SpreadingView } from './view.ts';

export type Plan = GroupId | Spread | 'CROSSSLOT';

export class Planner {
  readonly sessions = new SessionSpread();
  readonly scripts = new ScriptSpread();
  /** The last request publishes, and uses no keys. */
  onlyPublishes = false;
  /** The last request has the source of a script. */
  mayLoadScripts = false;

  /** The request is that of `row` in the turn's requests. */
  plan(node: SpreadingView, request: RoutedRequest, row: number): Plan {
    const { requests } = node.connections.out;
    const { operation } = request;
    this.onlyPublishes = false;
    this.mayLoadScripts = false;
    if (requests.group[row] !== 0) return requests.group[row] as GroupId;
    if (operation === OPERATION.OPEN_SESSION) return this.sessions.open(node);
    if (operation === OPERATION.CLOSE_SESSION) return this.sessions.close(node, request);
    const summary = node.summary.read(request, node.ring);
    const { flags, owner, commands, spanning } = summary;
    if ((flags & COMMAND.CATALOG) !== 0) return owner < 0 ? CATALOG_GROUP : (owner as GroupId);
    const usesKeys = owner !== NO_OWNER || (flags & COMMAND.SCRIPT) !== 0;
    this.onlyPublishes = (flags & COMMAND.PUBLISHES) !== 0 && !usesKeys;
    // A restore gives each group its scripts itself.
    this.mayLoadScripts = summary.scripts.count > 0 && (flags & COMMAND.RESTORES) === 0;
    if (owner === NO_OWNER && summary.caching === commands)
      return this.scripts.toAll(node, request);
    if (spanning === 0 && owner !== SEVERAL_OWNERS) {
      return owner === NO_OWNER ? summary.fallback : (owner as GroupId);
    }
    if (mustStayTogether(summary, operation, (requests.flags[row]! & RESP_FLAG.EXEC) !== 0)) {
      return 'CROSSSLOT';
    }
    if (isTransaction(operation)) return splitStep(node, request, summary);
    if (summary.counting === commands) return toAllGroups(node, request);
    return splitWords(node, request, summary);
  }
}

/** Whether a request that spans groups cannot be split, and so is refused (rule 3). */
export function mustStayTogether(summary: Summary, operation: number, isExec: boolean): boolean {
  const { commands, spanning, watched, counting, command } = summary;
  if (isTransaction(operation)) return spanning !== 1 || commands !== 1;
  if (isExec || watched > 0) return true;
  if (counting === commands) return false;
  return commands !== 1 || (command!.split === null && command!.scope !== 'libraries');
}

/** For a request that `plan` has just refused: the spread prefix that is the cause, and what to do, as an error's detail. */
export function crossingDetail({ ring, summary }: SpreadingView, { source }: RoutedRequest) {
  const { homeGroup, spreadPrefixes } = ring!;
  if (homeGroup === null) return null;
  const { at, bytes, count } = summary.keys;
  let prefix: string | null = null;
  let isMixed = false;
  for (let key = 0; key < count; key++) {
    const [from, to] = [at[key]!, at[key]! + bytes[key]!];
    if (ring!.ownerOf(source, from, to) === homeGroup) isMixed = true;
    else prefix ??= ring!.spreadPrefixOf(source.subarray(from, to));
  }
  const cause = `the keys that start with ${prefix ?? spreadPrefixes} are spread`;
  if (summary.spanning > 0)
    return `${cause}; send the command that covers all keys alone, outside any transaction`;
  const example = `${prefix}{user1}.name`;
  return isMixed
    ? `${cause}, and no tag puts them into the home group with the other keys; send one command for each key, or start all keys with ${prefix} and a common tag, as in ${example}`
    : `${cause}; give them a common tag, as in ${example}`;
}
