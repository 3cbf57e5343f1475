/** Feeds commands to `kv client`. */
import { type Address, addressText } from '../../../src/client/address.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { type Ran, run } from '../harness/programs.ts';

export function runScript(node: Address, commands: readonly string[]): Promise<Ran> {
  return run([LAUNCHER, 'client', addressText(node)], { input: commands.join('\n') });
}
