/** Each tool that copies or reads a cluster works on data that is far larger than the memory that it may take. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type Nodes, scratchFolder } from '../driver/contestant.ts';
import { type Add, MIB } from './figures.ts';
import { peakMibOf, startNodes, Tool } from './site.ts';
import {
  fillList,
  JOBS_PER_COMMAND,
  LIST_JOB_BYTES,
  STRING_BYTES,
  send,
  writeStrings,
} from './values.ts';

/** The limit of the nodes, and of each tool. */
const MEMORY_MIB = 512;
const POPS = 100;

const popJobs = (server: Nodes): Promise<void> =>
  send(server, { count: POPS, batch: 1, wordsOf: () => ['LPOP', 'jobs'] });

export const between = (source: Nodes, standby: Nodes): string[] => [
  `apex://${source.cluster.nodes()}`,
  '--to',
  standby.cluster.nodes(),
];

const writeHalfInStrings = (server: Nodes, dataMib: number): Promise<void> =>
  writeStrings(server, (dataMib * MIB) / 2 / STRING_BYTES);

const writeHalfInList = (server: Nodes, dataMib: number): Promise<void> =>
  fillList(server, (dataMib * MIB) / 2 / LIST_JOB_BYTES / JOBS_PER_COMMAND);

function peaksOf(add: Add) {
  const addPeak = async (name: string, peakMib: Promise<number> | number): Promise<void> =>
    add(`peak MiB of ${name}`, await peakMib, { most: MEMORY_MIB });
  const run = (command: string, ...args: string[]): Promise<void> =>
    addPeak(`kv ${command}`, new Tool(...command.split(' '), ...args).peakMib);
  return { addPeak, run };
}

export async function measureBackups(dataMib: number, add: Add): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const [folder, { addPeak, run }] = [scratchFolder(cleanup), peaksOf(add)];
  await using source = await startNodes(MEMORY_MIB);
  const [nodes, archive] = [['--nodes', source.cluster.nodes()], join(folder, 'archive')];

  // The strings are in the archive's snapshot, and the list is in its log.
  await writeHalfInStrings(source, dataMib);
  using archiver = new Tool('backup', 'follow', archive, ...nodes);
  await archiver.untilSaid(/took the snapshot/);
  await writeHalfInList(source, dataMib);
  await addPeak('kv backup follow', archiver.stop());
  for (const name of ['keys.jsonl', 'dump.rdb']) {
    await addPeak(`kv export ${name}`, new Tool('export', join(folder, name), ...nodes).peakMib);
    await rm(join(folder, name));
  }
  await source.cluster.end(1, 'SIGKILL');
  await run('inspect', source.cluster.directory(1));
  await run('recover', source.cluster.directory(1), '--to', join(folder, 'recovered.apexkv'));
  await run('backup verify', archive);
  await using target = await startNodes(MEMORY_MIB);
  await run('restore', archive, '--nodes', target.cluster.nodes());
}

export async function measureStandby(dataMib: number, add: Add): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const [folder, { addPeak, run }] = [scratchFolder(cleanup), peaksOf(add)];
  await using east = await startNodes(MEMORY_MIB);
  await using west = await startNodes(MEMORY_MIB);
  await writeHalfInStrings(east, dataMib);
  await writeHalfInList(east, dataMib);
  using importer = new Tool('standby', 'follow', ...between(east, west));
  await importer.untilSaid(/caught up/);
  await popJobs(east);
  await run('standby compare', ...between(east, west));
  await run('standby switch-over', ...between(east, west));
  await addPeak('kv standby follow', importer.peakMib);
  await run('standby go-back', ...between(west, east), '--save', join(folder, 'lost.jsonl'));
  await addPeak('a node', Math.max(peakMibOf(east), peakMibOf(west)));
}
