/**
 * Explains the cycles of imports in the core and the runtime.
 *
 * Usage: node test/cycles/main.ts          lists the cycles of folders and the large circles of files
 *        node test/cycles/main.ts FROM TO  lists the imports from one path into another
 */
import { folderCycles, folderOf, largeCircles, readImports } from './cycles.ts';

const imports = readImports();
const edges = [...imports].flatMap(([file, targets]) => targets.map((to) => [file, to] as const));
const short = (path: string): string => path.replace(/^src\//, '');

function printFolderCycle(folders: readonly string[]): void {
  console.log(`A cycle of ${folders.length} folders, with the number of imports between them:`);
  for (const folder of folders) {
    const reached = edges
      .filter(([file]) => folderOf(file) === folder)
      .map(([, to]) => folderOf(to))
      .filter((to) => to !== folder && folders.includes(to));
    const counts = [...Map.groupBy(reached, short)].map(([to, all]) => `${to} ${all.length}`);
    console.log(`  ${short(folder)} -> ${counts.sort().join(', ')}`);
  }
}

function printCircle(files: readonly string[]): void {
  console.log(`A circle of ${files.length} files:`);
  for (const [folder, inside] of Map.groupBy(files, folderOf)) {
    const names = inside.map((file) => file.slice(folder.length));
    console.log(`  ${short(folder)} ${names.join(' ')}`);
  }
}

const [source, target] = process.argv.slice(2);
if (source === undefined || target === undefined) {
  folderCycles(imports).forEach(printFolderCycle);
  largeCircles(imports).forEach(printCircle);
} else {
  for (const [file, to] of edges) {
    const leaves = file.includes(source) && folderOf(file) !== folderOf(to);
    if (leaves && to.includes(target)) console.log(`${short(file)} -> ${short(to)}`);
  }
}
