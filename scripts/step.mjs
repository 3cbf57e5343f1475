// Runs one step of a build in the repository's root, so that several steps can run at once.
//
// This file imports nothing that has to be installed first.
import { execFile } from 'node:child_process';
import { dirname } from 'node:path';

export const root = dirname(import.meta.dirname);

/** Resolves with null on success, or else with what the program printed. It never rejects. */
export function runStep(program, args) {
  return new Promise((resolve) => {
    execFile(program, args, { cwd: root, maxBuffer: 2 ** 26 }, (error, stdout, stderr) =>
      resolve(error === null ? null : `${stdout}${stderr}`),
    );
  });
}
