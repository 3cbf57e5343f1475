/**
 * Runs nodes with an addon built with ASan and UBSan. The ASan runtime is preloaded into Node and
 * writes its reports to files.
 *
 * An error stops a node immediately. Leaks are detected on a normal exit. Node and V8 leak
 * harmlessly at exit, so only the helper's own allocations count.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Cluster } from '../harness/cluster.ts';
import { demand } from '../harness/verdict.ts';

/** Matches the helper's stack frames, by binary or by source path. */
const OURS = /apex\.node|\/native\/(addon|base|disk|load|net|reader|tls)\//;

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const BUILD = join(ROOT, 'native/build/check-address');
const ADDON = join(BUILD, 'apex.node');
const REPORT = 'sanitizer';
const FRAME = /^ +#\d+ .*$/gm;
/** Stack frames of allocators and other wrappers. */
const WRAPPER = /libasan|libstdc\+\+|std::|operator new/;

/**
 * The helper's own tests share this build (scripts/checks/native.ts). The addon and the preloaded
 * runtime must come from the same compiler.
 */
export const ADDRESS_OPTIONS = [
  '-DCMAKE_CXX_COMPILER=g++',
  '-DAPEX_SANITIZE=address',
  '-DAPEX_ADDON=ON',
];

function buildSanitizedAddon(): void {
  run('cmake', ['-S', join(ROOT, 'native'), '-B', BUILD, ...ADDRESS_OPTIONS]);
  run('cmake', ['--build', BUILD, '--target', 'apex', '--parallel', '2']);
}

/** Builds the addon, and returns the variables of a node that uses it and reports into `folder`. */
export function sanitizedEnvironment(folder: string): NodeJS.ProcessEnv {
  buildSanitizedAddon();
  const settings = ['detect_leaks=1', 'exitcode=86', `log_path=${join(folder, REPORT)}`];
  return {
    ...process.env,
    APEX_ADDON: ADDON,
    LD_PRELOAD: run('g++', ['-print-file-name=libasan.so']).trim(),
    ASAN_OPTIONS: settings.join(':'),
    UBSAN_OPTIONS: 'print_stacktrace=1',
  };
}

function run(program: string, args: readonly string[]): string {
  const { status, stdout, stderr, error } = spawnSync(program, args, { encoding: 'utf8' });
  demand(status === 0, `${program}: ${error?.message ?? `${stdout}${stderr}`}`);
  return stdout;
}

/** Stops the nodes, and fails on any finding. The sanitizer reports leaks only on a normal exit. */
export async function endClean(clusters: readonly Cluster[], folder: string): Promise<void> {
  for (const { id, process } of clusters.flatMap(({ members }) => members)) {
    demand(isSanitized(process!.pid), `node ${id} runs without the sanitizer`);
    await process!.end('SIGTERM');
  }
  const found = complaints(folder);
  for (const complaint of found) console.error(complaint);
  demand(found.length === 0, `the sanitizer found ${found.length} problems; see ${folder}`);
}

/** Whether process `pid` loaded this addon. A node also runs without one. */
function isSanitized(pid: number): boolean {
  return readFileSync(`/proc/${pid}/maps`, 'utf8').includes(realpathSync(ADDON));
}

/** The sanitizer's findings for the nodes that ran in `folder`. */
function complaints(folder: string): readonly string[] {
  const files = readdirSync(folder).filter((name) => name.startsWith(`${REPORT}.`));
  return files.flatMap((name) => complaintsIn(readFileSync(join(folder, name), 'utf8')));
}

/** An error report is one finding. A leak report has one per paragraph. */
export function complaintsIn(report: string): readonly string[] {
  if (!report.includes('LeakSanitizer: detected memory leaks')) return [report];
  const leaks = report.split('\n\n').filter((part) => /^(Direct|Indirect) leak/.test(part.trim()));
  return leaks.filter(isOurs);
}

/** Whether the helper allocated the leaked memory. */
function isOurs(leak: string): boolean {
  const frames = leak.match(FRAME) ?? [];
  const allocator = frames.find((frame) => !WRAPPER.test(frame));
  return allocator !== undefined && OURS.test(allocator);
}
