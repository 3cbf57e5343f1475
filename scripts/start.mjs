// `npm start`: three nodes on this machine, in the foreground.
import { runScript } from './bootstrap.mjs';

await runScript('scripts/cluster/main.ts', process.argv.slice(2));
