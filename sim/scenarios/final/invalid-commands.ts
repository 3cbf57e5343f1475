/**
 * Commands with contradictory flags, unsupported operands or unknown operations have no effect,
 * and the commands around them run. The comparison with the reference store checks this. No client
 * library sends such commands, but a log entry can hold any bytes.
 */

import { asciiBytes } from '../../../src/base/text.ts';
import { COMMAND_FLAG, encodeCommand } from '../../../src/core/command.ts';
import { OPERATION } from '../../../src/core/types.ts';
import type { Scenario } from '../scenario.ts';

const { IF_ABSENT, IF_PRESENT, KEEP_DEADLINE, RETURN_OLD } = COMMAND_FLAG;
const KEY = 'nonsense';
const LATER = Number.MAX_SAFE_INTEGER;

/** Each gets a key and a value, whether or not its operation takes them. */
const INVALID: readonly Parameters<typeof encodeCommand>[0][] = [
  { operation: OPERATION.PUT, flags: IF_ABSENT | IF_PRESENT },
  { operation: OPERATION.PUT, flags: KEEP_DEADLINE, deadline: LATER },
  { operation: OPERATION.COMPARE_AND_SWAP, flags: IF_ABSENT },
  { operation: OPERATION.INCREMENT, flags: RETURN_OLD },
  { operation: OPERATION.APPEND, deadline: LATER },
  { operation: OPERATION.DELETE },
  { operation: OPERATION.EXPIRE, deadline: LATER },
  { operation: OPERATION.FLUSH_ALL },
  { operation: OPERATION.OPEN_SESSION },
  { operation: OPERATION.SETTINGS },
  { operation: OPERATION.GET },
  { operation: 0 },
];

export function invalidCommands(scenario: Scenario): void {
  const group = scenario.groupOf(KEY);
  const leader = scenario.leaderState(group);
  if (leader === null) return;
  const valid = { operation: OPERATION.INCREMENT };
  const operands = { key: asciiBytes(KEY), value: asciiBytes('1') };
  const commands = [valid, ...INVALID, valid].map((it) => encodeCommand({ ...it, ...operands }));
  const goal = leader.appliedIndex + commands.length;
  scenario.proposeAtLeader(commands, group);
  scenario.wait(() => leader.appliedIndex >= goal, { ms: 5_000, stepUs: 5_000 });
}
