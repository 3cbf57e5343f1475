/** Runs the command lines that its parent sends, one at a time, and sends back their output and status. */
import { enableCompileCache } from 'node:module';
import { loadEdits } from './edits.ts';

export type Message =
  | { readonly text: string }
  | { readonly status: number; readonly cpuMicros: number };

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;
const send = (message: Message) => process.send!(message);

enableCompileCache();
loadEdits();
const { newProgram, runProgram } = await import('../../../src/cli/program.ts');
const files = await Promise.all([
  import('../../../src/cli/audit.ts'),
  import('../../../src/cli/backup.ts'),
  import('../../../src/cli/config.ts'),
  import('../../../src/cli/export.ts'),
  import('../../../src/cli/import.ts'),
  import('../../../src/cli/restore.ts'),
  import('../../../src/cli/standby/command.ts'),
]);

for (const stream of [process.stdout, process.stderr]) {
  stream.write = (piece: string | Uint8Array, ...rest: unknown[]) => {
    send({ text: Buffer.from(piece).toString() });
    for (const done of rest) if (typeof done === 'function') done();
    return true;
  };
}
process.on('disconnect', () => process.exit());
process.on('message', async (args: string[]) => {
  const before = process.cpuUsage();
  const status = (await runProgram(newProgram(files), args)) ?? Number(process.exitCode ?? 0);
  process.exitCode = undefined;
  for (const signal of SIGNALS) process.removeAllListeners(signal);
  const { user, system } = process.cpuUsage(before);
  send({ status, cpuMicros: user + system });
});
