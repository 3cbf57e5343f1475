/** Runs a command of `kv` in this process. */
import { vi } from 'vitest';
import { Progress } from '../../terminal/progress.ts';
import { type CommandFile, newProgram, runProgram } from '../program.ts';

/** Returns its exit status, and what it wrote to both streams. It clears `process.exitCode`. */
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
  const exit = process.exitCode ?? status ?? 0;
  process.exitCode = undefined;
  return { status: exit, text };
}

/** The same with the streams apart, and without the lines of progress, which appear only on a slow machine. */
export async function runQuietly(files: CommandFile[], args: readonly string[]) {
  const spies = [process.stdout, process.stderr].map((it) =>
    vi.spyOn(it, 'write').mockReturnValue(true),
  );
  const showing = vi.spyOn(Progress.prototype, 'show').mockReturnValue();
  const exit = (await runProgram(newProgram(files), args)) ?? process.exitCode;
  const [listed, said] = spies.map(({ mock }) => mock.calls.map(([chunk]) => chunk).join(''));
  for (const spy of [...spies, showing]) spy.mockRestore();
  process.exitCode = undefined;
  return { exit, listed: listed!, said: said! };
}
