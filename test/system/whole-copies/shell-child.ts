/** Runs the command lines that its parent sends, one at a time, and sends back their output and status. */
import { enableCompileCache } from 'node:module';
import { COLD_BYTES_MIN, loadEdits } from './edits.ts';

export type Message =
  | { readonly text: string }
  | { readonly status: number; readonly cpuMicros: number; readonly coldReads: number };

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

const { SCRATCH } = await import('../../../src/backup/replica-values.ts');
const { ColdValues } = await import('../../../src/core/engine/cold/values.ts');
const USUAL = { ...SCRATCH };
const COLD = { budgetBytes: 4096, fileBytes: 16 * 1024, valueBytesMin: COLD_BYTES_MIN };
const { borrow } = ColdValues.prototype;
let coldReads = 0;
ColdValues.prototype.borrow = function (view) {
  coldReads++;
  borrow.call(this, view);
};

for (const stream of [process.stdout, process.stderr]) {
  stream.write = (piece: string | Uint8Array, ...rest: unknown[]) => {
    send({ text: Buffer.from(piece).toString() });
    for (const done of rest) if (typeof done === 'function') done();
    return true;
  };
}
process.on('disconnect', () => process.exit());
process.on('message', async ({ args, isCold }: { args: string[]; isCold: boolean }) => {
  Object.assign(SCRATCH, isCold ? COLD : USUAL);
  coldReads = 0;
  const before = process.cpuUsage();
  const status = (await runProgram(newProgram(files), args)) ?? Number(process.exitCode ?? 0);
  process.exitCode = undefined;
  for (const signal of SIGNALS) process.removeAllListeners(signal);
  const { user, system } = process.cpuUsage(before);
  send({ status, cpuMicros: user + system, coldReads });
});
