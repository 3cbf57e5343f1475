/** Finds the commands and options of collections that a run has not compared, by Redis' own manual. */
import type { RespConnection } from '../../../src/client/resp-connection.ts';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Words } from './random-commands.ts';

const GROUPS = ['hash', 'list', 'set', 'sorted-set', 'stream', 'geo', 'hyperloglog'];
const LEVEL_5_GROUPS = ['geo', 'hyperloglog'];
const OPTION = /^[a-z$*=~][a-z1-]{0,12}$/i;
/** Our help has its own text, and we lack the commands for debugging. */
const UNCOMPARED = ['XGROUP HELP', 'XINFO HELP', 'PFDEBUG', 'PFSELFTEST'];

/** A map of either protocol. */
export const entriesOf = (map: RespReply | undefined): [string, RespReply][] =>
  map?.items.flatMap((item, at) => (at % 2 === 0 ? [[textOf(item)!, map.items[at + 1]!]] : [])) ??
  [];

export const field = (map: RespReply, name: string): RespReply | undefined =>
  entriesOf(map).find(([key]) => key === name)?.[1];

function optionsOf(described: RespReply): string[] {
  const token = field(described, 'token');
  const inner = field(described, 'arguments')?.items.flatMap(optionsOf) ?? [];
  return token === undefined ? inner : [textOf(token)!, ...inner];
}

function formsOf(name: string, described: RespReply): string[] {
  const subcommands = entriesOf(field(described, 'subcommands'));
  if (subcommands.length > 0) return subcommands.flatMap((it) => formsOf(...it));
  const command = name.toUpperCase().replace('|', ' ');
  return [command, ...optionsOf(described).map((option) => `${command} ${option}`)];
}

export class Coverage {
  /** A command's name, alone and with each of its options. */
  readonly #seen = new Set(UNCOMPARED);

  /** The command has run without an error. */
  note(words: Words): void {
    const nameWords = /^(xgroup|xinfo)$/i.test(words[0]!) ? 2 : 1;
    const name = words.slice(0, nameWords).join(' ').toUpperCase();
    this.#seen.add(name);
    for (const word of words.slice(nameWords)) {
      if (OPTION.test(word)) this.#seen.add(`${name} ${word.toUpperCase()}`);
    }
  }

  /** `names`: the commands that count. Null: those of the collections that `level` has. */
  async compareWith(
    redis: RespConnection,
    names: readonly string[] | null,
    level: number,
  ): Promise<{ all: string[]; missed: string[] }> {
    const groups = GROUPS.filter((it) => level >= 5 || !LEVEL_5_GROUPS.includes(it));
    const forms = entriesOf(await redis.call('COMMAND', 'DOCS'))
      .filter(
        ([name, it]) =>
          names?.includes(name.toUpperCase()) ??
          (groups.includes(textOf(field(it, 'group')!)!) || name.startsWith('sort')),
      )
      .flatMap((it) => formsOf(...it));
    const all = [...new Set(forms)].sort();
    return { all, missed: all.filter((form) => !this.#seen.has(form)) };
  }
}
