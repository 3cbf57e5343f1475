/** Runs a command to its end. */
import { execFile } from 'node:child_process';

const OUTPUT_BYTES_MAX = 16 * 1024 * 1024;

export interface Ran {
  readonly status: number;
  readonly out: string;
  readonly complaints: string;
}

export function run(
  file: string,
  args: readonly string[],
  { env = process.env, input = '' }: { env?: NodeJS.ProcessEnv; input?: string } = {},
): Promise<Ran> {
  return new Promise((resolve) => {
    const child = execFile(
      file,
      args,
      { env, maxBuffer: OUTPUT_BYTES_MAX },
      (error, out, complaints) =>
        resolve({ status: error === null ? 0 : Number(error.code ?? 1), out, complaints }),
    );
    child.stdin?.on('error', () => {}).end(input);
  });
}
