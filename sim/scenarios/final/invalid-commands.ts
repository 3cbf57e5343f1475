/**
 * Commands with unknown flags, unsupported operands or unknown operations have no effect,
 * and the commands around them run. The comparison with the reference store checks this. No client
 * library sends such commands, but a log entry can hold any bytes.
 */

import { asciiBytes } from '../../../src/base/text.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import { OPERATION } from '../../../src/core/types.ts';
import type { Scenario } from '../scenario.ts';

const KEY = 'nonsense';

/** Each gets a key and a value, whether or not its operation takes them. */
const INVALID: readonly Parameters<typeof encodeCommand>[0][] = [
  { operation: OPERATION.PUT, flags: 2 },
  { operation: OPERATION.COMPARE_AND_SWAP, flags: 4 },
  { operation: OPERATION.INCREMENT, flags: 32 },
  { operation: OPERATION.APPEND, flags: 128 },
  { operation: OPERATION.DELETE },
  { operation: 6 },
  { operation: OPERATION.COMMANDS },
  { operation: OPERATION.CLOCK },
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
