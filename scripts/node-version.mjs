// Ends the process with a message if Node is too old. Each entry point imports this first.
//
// The scripts named *.mjs are JavaScript so that a Node that cannot run TypeScript gets this far.

/** The files in bin/ and `engines` in package.json have the same number. */
const NODE_MAJOR_MIN = 26;

if (Number.parseInt(process.versions.node, 10) < NODE_MAJOR_MIN) {
  const problem = `needs Node ${NODE_MAJOR_MIN} or newer, found ${process.version}`;
  process.stderr.write(`apex-kv: ${problem}. Install it from https://nodejs.org\n`);
  process.exit(1);
}
