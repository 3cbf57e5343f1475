/**
 * Makes a dynamically linked program static, by appending the launcher (native/launcher) and the
 * libraries as one more segment (docs/internals/adr/0019-packages.md).
 *
 *   the program │ new program headers │ launcher │ cargo │ loader │ libraries…
 *
 * The kernel reads the new headers, which name no loader. The launcher gives the old ones to the loader.
 */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import * as elf from './elf.ts';
import { compilerFor } from './helpers.ts';
import type { Libraries } from './libraries.ts';
import { run, temporaryFolder } from './run.ts';

/** The largest page size of arm64. */
const PAGE_BYTES = 65_536;
const READ_AND_EXECUTE = 5;
/** The sizes of `Cargo` and `CarriedFile` in launcher.cc, and of the latter's name. */
const [CARGO_BYTES, FILE_BYTES, NAME_BYTES] = [40, 64, 48];

const FLAGS = [
  ...['-std=c++23', '-O2', '-Wall', '-Wextra', '-Wshadow', '-Inative', '-fno-exceptions'],
  // Nothing may call the C library, or need an address before the start.
  ...['-ffreestanding', '-fno-stack-protector', '-fno-jump-tables', '-fPIE'],
  ...['-nostdlib', '-static', '-Wl,--build-id=none,-T,native/launcher/launcher.ld'],
];

interface CarriedFile {
  readonly name: string;
  readonly bytes: Buffer;
}

/** Changes the file at `path`. */
export function addLauncher(path: string, platform: string, libraries: Libraries): void {
  const program = readFileSync(path);
  const files = filesFor(program, libraries);
  const code = compile(platform);
  const segments = elf.segmentsOf(program);
  const loads = segments.filter(({ type }) => type === elf.SEGMENT.LOAD);
  const offset = toPage(program.length);
  const address = toPage(Math.max(...loads.map((it) => it.address + it.memoryBytes)));

  // On arm64 the code must keep its place within a page.
  const entry = address + PAGE_BYTES;
  const cargo = Buffer.concat([
    elf.words(entry + code.length, elf.entryOf(program), elf.segmentOf(program, 'PHDR').address),
    elf.words(segments.length, files.length),
    encodeFiles(files),
  ]);
  const bytes = PAGE_BYTES + code.length + cargo.length;
  const added: elf.Segment = {
    type: elf.SEGMENT.LOAD,
    flags: READ_AND_EXECUTE,
    offset,
    address,
    fileBytes: bytes,
    memoryBytes: bytes,
    alignment: PAGE_BYTES,
  };
  const table = [...loads, added, elf.segmentOf(program, 'GNU_STACK')].map(elf.encodeSegment);

  elf.redirect(program, { entry, table: offset, count: table.length });
  writeFileSync(path, program);
  const padding = Buffer.alloc(offset - program.length);
  appendFileSync(path, Buffer.concat([padding, Buffer.concat(table, PAGE_BYTES), code, cargo]));
}

const toPage = (bytes: number): number => Math.ceil(bytes / PAGE_BYTES) * PAGE_BYTES;

/** The loader, and then all that the program needs, directly or not. */
function filesFor(program: Buffer, { pathOf }: Libraries): CarriedFile[] {
  const names = new Set([basename(elf.loaderOf(program)), ...elf.neededBy(program)]);
  const files: CarriedFile[] = [];
  for (const name of names) {
    const bytes = readFileSync(pathOf(name));
    files.push({ name, bytes });
    for (const needed of elf.neededBy(bytes)) names.add(needed);
  }
  return files;
}

function encodeFiles(files: readonly CarriedFile[]): Buffer {
  let offset = CARGO_BYTES + files.length * FILE_BYTES;
  const rows = files.flatMap(({ name, bytes }) => {
    const row = [Buffer.concat([Buffer.from(name)], NAME_BYTES), elf.words(offset, bytes.length)];
    offset += bytes.length;
    return row;
  });
  return Buffer.concat([...rows, ...files.map(({ bytes }) => bytes)]);
}

function compile(platform: string): Buffer {
  using work = temporaryFolder();
  const output = join(work.path, 'launcher');
  run(compilerFor(platform), [...FLAGS, 'native/launcher/launcher.cc', '-o', output]);
  const file = readFileSync(output);
  const { offset, fileBytes } = elf.segmentOf(file, 'LOAD');
  return file.subarray(offset, offset + fileBytes);
}
