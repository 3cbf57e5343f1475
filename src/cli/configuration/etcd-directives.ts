/** Reads etcd's options, under the names of its flags, from its YAML or from its variables. */
import { parseEnv } from 'node:util';
import { entriesIn, lineError, type TextFile } from './entries.ts';
import type { Directive } from './translation.ts';

export const ASSIGNMENT = /^\s*(export\s+)?\w+\s*=/;

export function directivesInYaml(file: TextFile): Directive[] {
  const kind = file.text.split('\n').findIndex((line) => line.startsWith('kind:'));
  if (kind >= 0) {
    throw lineError(
      file.path,
      kind + 1,
      'this is a manifest of Kubernetes. Write each flag of etcd as "name: value" into a file, and translate that',
    );
  }
  return entriesIn(file).map(({ line, key, value }) => ({
    path: file.path,
    line,
    name: key.replace('client-transport-security.', '').replace('-transport-security.', '-'),
    value: [value ?? ''].flat().join(),
  }));
}

/** Reads a file for systemd's `EnvironmentFile`, such as /etc/default/etcd. */
export function directivesInEnvironment({ path, text }: TextFile): Directive[] {
  const lines = text.split('\n');
  const directives: Directive[] = [];
  for (let index = 0; index < lines.length; index++) {
    const line = index + 1;
    let content = lines[index]!;
    if (/^\s*([#;]|$)/.test(content)) continue;
    while (content.endsWith('\\')) content = content.slice(0, -1) + (lines[++index] ?? '');
    if (!ASSIGNMENT.test(content)) throw lineError(path, line, 'expected NAME=value');
    for (const [variable, value = ''] of Object.entries(parseEnv(content))) {
      if (/\$[\w{(]/.test(value)) {
        throw lineError(path, line, 'the value names a variable. Write what it stands for');
      }
      const name = variable
        .replace(/^ETCD_/, '')
        .replaceAll('_', '-')
        .toLowerCase();
      // Debian's unit passes DAEMON_ARGS as flags.
      if (value.trim().startsWith('-') && /_(ARGS|OPTS)$/.test(variable)) {
        directives.push(...flagsIn(value, path, line));
      } else
        directives.push({
          path,
          line,
          name: variable.startsWith('ETCD_') ? name : variable,
          value,
        });
    }
  }
  return directives;
}

function flagsIn(text: string, path: string, line: number): Directive[] {
  const flags = text.matchAll(/--?([\w-]+)(?:(?:=|\s+(?=[^\s-]))("[^"]*"|'[^']*'|\S*))?/g);
  return [...flags].map(([, name, value = 'true']) => ({
    path,
    line,
    name: name!,
    value: value.replace(/^(["'])(.*)\1$/, '$2'),
  }));
}
