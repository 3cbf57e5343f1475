/** `kv config translate FILE`: prints our file for a configuration of Redis, Valkey or etcd. */
import { basename } from 'node:path';
import { EXIT } from '../../base/exit.ts';
import { exitOnClosedStdout, note } from '../../terminal/output.ts';
import { serveOptions } from '../serve/flags.ts';
import { readTextFile, type TextFile } from './entries.ts';
import { ASSIGNMENT, directivesInEnvironment, directivesInYaml } from './etcd-directives.ts';
import { translateEtcd } from './from-etcd.ts';
import { translateRedis } from './from-redis.ts';
import type { Translation } from './translation.ts';

export function printTranslation(path: string): void {
  const { text, warnings, cautions } = translate(readTextFile(path)).finish();
  process.exitCode = warnings.length === 0 ? EXIT.OK : EXIT.ERROR;
  exitOnClosedStdout(process.exitCode);
  process.stdout.write(text);
  for (const { about, text } of warnings)
    note(`${about.path}:${about.line}: ${about.name}: ${text}`);
  for (const caution of cautions) note(`note: ${caution}`);
}

/** The first line that is no comment tells the format. Debian's file for etcd has only comments. */
export function translate(file: TextFile): Translation {
  const first = /^[ \t]*[^\s#;].*/m.exec(file.text)?.[0];
  const options = serveOptions();
  if (
    first === undefined ? /etcd/i.test(basename(file.path) + file.text) : ASSIGNMENT.test(first)
  ) {
    return translateEtcd({ path: file.path, directives: directivesInEnvironment(file) }, options);
  }
  const isYaml = /^\s*(---|[{%]|["']?[\w-]+["']?\s*:(\s|$))/.test(first ?? '');
  if (!isYaml) return translateRedis(file, options);
  return translateEtcd({ path: file.path, directives: directivesInYaml(file) }, options);
}
