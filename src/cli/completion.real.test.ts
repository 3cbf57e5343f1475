/** The completion scripts in the real shells, and the manual page in the real `man`. */
import { execFileSync, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { folderOfAll } from '../runtime/testing/folders.ts';
import { MAIN } from '../runtime/testing/main-file.ts';

const cwd = folderOfAll();

const output = (program: string, ...args: string[]): string =>
  execFileSync(program, args, { cwd, encoding: 'utf8', env: { ...process.env, HOME: cwd } });
const kv = (...args: string[]): string => output(process.execPath, MAIN, ...args);
const isMissing = (program: string): boolean => spawnSync(program, ['--version']).status !== 0;

/** zsh completes only at a terminal. This types the line and a tab, and prints the edited line. */
const ZSH = `
zmodload zsh/zpty
zpty shell zsh -f -i
zpty -w shell 'autoload compinit; compinit -uD; source ./zsh; show() { print "<""$BUFFER>" }; zle -N show; bindkey "^T" show; print RE""ADY'
zpty -r shell text '*READY*'
zpty -wn shell "$1"$'\\t\\C-t'
zpty -r shell text '*<kv*>*'
zpty -d shell
line=\${\${text##*<kv}%%>*}
print -- \${\${=line}[-1]}`;

const BASH = `source ./bash; read -ra COMP_WORDS <<<"$1"; COMP_CWORD=$((\${#COMP_WORDS[@]} - 1))
_kv; echo "\${COMPREPLY[@]}"`;

const SHELLS = {
  bash: (line: string) => output('bash', '-c', BASH, 'bash', line),
  zsh: (line: string) => output('zsh', '-fc', ZSH, 'zsh', line),
  fish: (line: string) => output('fish', '-Nc', 'source fish; complete -C $argv | cut -f1', line),
};

for (const [shell, complete] of Object.entries(SHELLS)) {
  describe.skipIf(isMissing(shell))(`${shell} (skipped where it is not installed)`, () => {
    beforeAll(() => writeFileSync(join(cwd, shell), kv('completion', shell)));

    test.each([
      ['kv heal', 'healthcheck'],
      ['kv config se', 'set'],
      ['kv completion fi', 'fish'],
      ['kv serve --wal', '--wal-dir'],
      ['kv --id 1 --durability uns', 'unsafe'],
      ['kv bench 127.0.0.1:7001 --distribution z', 'zipfian'],
    ])('completes "%s" with %s', (line, word) => {
      expect(complete(line).trim()).toBe(word);
    });
  });
}

test.skipIf(isMissing('man'))('the manual page has the words of --help, without warnings', () => {
  const env = { ...process.env, MANWIDTH: '200', LC_ALL: 'C.UTF-8' };
  const page = spawnSync('man', ['--warnings', '-l', '-'], { input: kv('man'), env });
  expect(`${page.stderr}`).toBe('');
  const flat = (text: string): string => text.replace(/\s+/g, ' ').trim();
  for (const command of ['serve', 'client']) {
    const entries = kv(command, '--help').split(/\n(?= {2}\S|\S)/);
    const expected = entries
      .map(flat)
      .filter((entry) => !/^(Usage|Options|Arguments|-h)/.test(entry));
    for (const entry of expected) expect(flat(`${page.stdout}`)).toContain(entry);
  }
});
