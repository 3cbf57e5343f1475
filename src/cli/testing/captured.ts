/** Runs a command of `kv` in this process. */
import { vi } from 'vitest';
import { type CommandFile, newProgram, runProgram } from '../program.ts';

/** Returns its exit status, and what it wrote to both streams. */
export async function runCaptured(files: CommandFile[], args: readonly string[]) {
  let text = '';
  const spies = [process.stdout, process.stderr].map((stream) =>
    vi.spyOn(stream, 'write').mockImplementation((piece) => {
      text += piece;
      return true;
    }),
  );
  const signals = (['SIGINT', 'SIGTERM'] as const).map(
    (it) => [it, process.listeners(it)] as const,
  );
  const status = await runProgram(newProgram(files), args).finally(() => {
    // A command keeps its listeners until its process ends.
    for (const [name, before] of signals) {
      for (const it of process.listeners(name)) if (!before.includes(it)) process.off(name, it);
    }
    for (const spy of spies) spy.mockRestore();
  });
  return { status: status ?? 0, text };
}

/** Like `runCaptured`, for a command that reports its status in `process.exitCode`. It clears that. */
export async function runToExit(files: CommandFile[], args: readonly string[]) {
  const { status, text } = await runCaptured(files, args);
  const exit = process.exitCode ?? status;
  process.exitCode = undefined;
  return { status: exit, text };
}
