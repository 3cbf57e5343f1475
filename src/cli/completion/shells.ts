/**
 * Completion scripts. Each one finds the command from the words so far. Then it offers the values
 * of the flag before the cursor, or else that command's words and flags.
 */
import type { Flag, Outline, Word } from './outline.ts';

export function bashScript(outlines: readonly Outline[]): string {
  const offer = (names: readonly string[]): string =>
    `COMPREPLY=($(compgen -W ${quote(names.join(' '))} -- "$current"))`;
  const branches = caseBranches(outlines, {
    value: (value) => (value === 'file' ? 'compopt -o default 2>/dev/null' : offer(value)),
    words: (words) => offer(words.map(({ name }) => name)),
  });
  return `_kv() {
  local at=kv word current=\${COMP_WORDS[COMP_CWORD]} previous=\${COMP_WORDS[COMP_CWORD-1]}
  COMPREPLY=()
  for word in "\${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    ${descend(outlines)}
  done
  case "$at:$previous:$current" in
${branches}
  esac
}
complete -F _kv kv
`;
}

export function zshScript(outlines: readonly Outline[]): string {
  const described = ({ name, description }: Word): string => quote(`${name}:${description}`);
  const branches = caseBranches(outlines, {
    value: (value) => (value === 'file' ? '_files' : `compadd -- ${value.map(quote).join(' ')}`),
    words: (words) => `offers=(${words.map(described).join(' ')}); _describe kv offers`,
  });
  return `#compdef kv
_kv() {
  local at=kv word offers
  for word in \${words[2,CURRENT-1]}; do
    ${descend(outlines)}
  done
  case "$at:$words[CURRENT-1]:$words[CURRENT]" in
${branches}
  esac
}
# As a file in $fpath, this script is itself the function _kv.
if [[ $funcstack[1] == _kv ]]; then _kv "$@"; else compdef _kv kv; fi
`;
}

export function fishScript(outlines: readonly Outline[]): string {
  const lines = outlines.flatMap(({ path, words, flags }) => {
    const line = (what: string, { description }: Word): string =>
      `complete -c kv -n "__kv_at '${path}'" ${what} -d ${fishQuote(description)}`;
    return [
      ...words.map((word) => line(`-a ${word.name}`, word)),
      ...flags.map((flag) => line(fishFlag(flag), flag)),
    ];
  });
  return `function __kv_at
  set -l at kv
  for word in (commandline -opc)[2..]
    contains -- "$at $word" ${outlines.map(({ path }) => quote(path)).join(' ')}; and set at "$at $word"
  end
  test "$at" = "$argv[1]"
end
complete -c kv -f
${lines.join('\n')}
`;
}

function fishFlag({ name, value }: Flag): string {
  const flag = name.startsWith('--') ? `-l ${name.slice(2)}` : `-s ${name.slice(1)}`;
  if (value === null) return flag;
  return value === 'file' ? `${flag} -rF` : `${flag} -xa ${fishQuote(value.join(' '))}`;
}

/** The shell code that makes an offer. */
interface Offers {
  value(value: NonNullable<Flag['value']>): string;
  words(words: readonly Word[]): string;
}

/** For bash and zsh: the branches of a `case` on `COMMAND:PREVIOUS:CURRENT`. */
function caseBranches(outlines: readonly Outline[], offers: Offers): string {
  const branches = outlines.flatMap(({ path, words, flags }) => [
    ...flags.flatMap(({ name, value }) =>
      value === null ? [] : `'${path}:${name}:'*) ${offers.value(value)}`,
    ),
    `'${path}:'*:-*) ${offers.words(flags)}`,
    `'${path}:'*) ${offers.words(words)}`,
  ]);
  return branches.map((branch) => `    ${branch} ;;`).join('\n');
}

/** For bash and zsh: appends `$word` to `$at` if that names a command. */
function descend(outlines: readonly Outline[]): string {
  const paths = outlines.map(({ path }) => quote(path)).join('|');
  return `case "$at $word" in ${paths}) at="$at $word" ;; esac`;
}

const quote = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;
const fishQuote = (text: string): string => `'${text.replace(/['\\]/g, '\\$&')}'`;
