/** The child process of a run. Its argument may name a fix to take out, before the node's modules load. */
import { enableCompileCache } from 'node:module';
import { takeOut } from './known-faults.ts';
import type { Order } from './node.ts';

enableCompileCache();
takeOut(process.argv[2] ?? null);
const loading = import('./node.ts');
process.on('message', async (order: Order) => process.send!(await (await loading).obey(order)));
process.on('disconnect', () => process.exit());
