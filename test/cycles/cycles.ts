/**
 * Finds the cycles of imports in the core and the runtime. An import of a type counts like any
 * other, because a reader has to follow it too.
 */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { productFiles } from '../tree/sources.ts';

/** The most files that may all reach each other through imports. */
export const CIRCLE_FILES_MAX = 25;

/** For each file or folder, the files or folders that it imports. */
export type Graph = ReadonlyMap<string, readonly string[]>;

const RELATIVE_IMPORT = /(?:\bfrom |\bimport[ (])'(\.[^']*)'/g;

/** The imports among the product's files in src/core, src/runtime and src/operator. */
export function readImports(): Graph {
  const files = ['src/core', 'src/runtime', 'src/operator']
    .flatMap(productFiles)
    .filter((file) => !file.includes('/testing/'));
  const known = new Set(files);
  const importsOf = (file: string): string[] =>
    [...readFileSync(file, 'utf8').matchAll(RELATIVE_IMPORT)]
      .map(([, path]) => join(dirname(file), path!))
      .filter((target) => known.has(target));
  return new Map(files.map((file) => [file, importsOf(file)]));
}

/**
 * The folder directly in src/core, src/core/features, src/runtime or src/operator that holds a file.
 * The files beside the core's folders count as one folder. The other loose files count singly, because
 * some lie below its folders and others put them together.
 */
export function folderOf(file: string): string {
  return (
    /^src\/(core\/(features\/)?([^/]+\/)?|(runtime|operator)\/[^/]+\/)/.exec(file)?.[0] ?? file
  );
}

/** The sets of two or more members that all reach each other, largest first (Tarjan's algorithm). */
function cyclesOf(graph: Graph): string[][] {
  const cycles: string[][] = [];
  const stack: string[] = [];
  /** A member's place on the stack, or infinity once its set is complete. */
  const places = new Map<string, number>();
  const lowestReachedFrom = (member: string): number => {
    const seen = places.get(member);
    if (seen !== undefined) return seen;
    const place = stack.push(member) - 1;
    places.set(member, place);
    const lowest = Math.min(place, ...(graph.get(member) ?? []).map(lowestReachedFrom));
    if (lowest < place) return lowest;
    const members = stack.splice(place);
    for (const done of members) places.set(done, Number.POSITIVE_INFINITY);
    if (members.length > 1) cycles.push(members.sort());
    return Number.POSITIVE_INFINITY;
  };
  for (const member of graph.keys()) lowestReachedFrom(member);
  return cycles.sort((one, other) => other.length - one.length);
}

export function folderCycles(imports: Graph): string[][] {
  const folders = new Map<string, string[]>();
  for (const [file, targets] of imports) {
    const before = folders.get(folderOf(file)) ?? [];
    folders.set(folderOf(file), [...new Set([...before, ...targets.map(folderOf)])]);
  }
  return cyclesOf(folders);
}

export function largeCircles(imports: Graph): string[][] {
  return cyclesOf(imports).filter((files) => files.length > CIRCLE_FILES_MAX);
}
