#!/usr/bin/env node
// The command `apex-kv` is `kv` for systems without a POSIX shell, such as Windows. Where the shell
// exists, this file hands over to bin/kv, which also sizes a node's heap.
const { spawn } = require('node:child_process');
const { existsSync } = require('node:fs');
const { constants } = require('node:os');
const { join } = require('node:path');

const SHELL = '/bin/sh';
const SIGNAL_BASE = 128;
const inPackage = (path) => join(__dirname, '..', path);
const args = process.argv.slice(2);

if (Number.parseInt(process.versions.node, 10) < 26) {
  process.stderr.write(`kv: needs Node 26 or newer, found ${process.version}. Install it\n`);
  process.exit(1);
}
if (process.platform !== 'win32' && existsSync(SHELL)) {
  process.execve(SHELL, [SHELL, inPackage('bin/kv'), ...args], process.env);
}

const isPacked = !existsSync(inPackage('scripts')) && existsSync(inPackage('lib/kv.js'));
const main = inPackage(isPacked ? 'lib/kv.js' : 'src/main.ts');
// Worker threads inherit the preload only from the command line, so a second process is needed.
const flags = [
  '--disable-warning=ExperimentalWarning',
  '--require',
  inPackage('bin/strip-types.cjs'),
];
const child = spawn(process.execPath, [...flags, main, ...args], { stdio: 'inherit' });
// The terminal sends Ctrl-C to the child too.
process.on('SIGINT', () => {});
process.on('SIGTERM', () => child.kill());
child.on('exit', (status, signal) =>
  process.exit(status ?? SIGNAL_BASE + constants.signals[signal]),
);
