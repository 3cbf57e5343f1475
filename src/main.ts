/** The entry point: `kv COMMAND …`. cli/command-table.ts lists the commands. */

import { ALIASED_COMMANDS, DEFAULT_COMMAND, withCommand } from './cli/options/command-aliases.ts';
import { keepDebuggerClosed, obeySignalsAsInit } from './cli/serve/signals.ts';

keepDebuggerClosed();
obeySignalsAsInit();

const args = withCommand(process.argv.slice(2), ALIASED_COMMANDS);
const isNode = args[0] === DEFAULT_COMMAND;
// A node's code is usually bundled, and its stack traces must still name the sources.
if (isNode) process.setSourceMapsEnabled(true);
if (['backup', 'restore', 'import', 'export'].includes(args[0]!))
  (await import('./runtime/memory/bulk-tool.ts')).prepareBulkTool();
const { run } = await (isNode ? import('./cli/serve/main.ts') : import('./commands.ts'));
const exit = await run(args);
if (exit !== null) process.exitCode = exit;
