/**
 * Every group needs the libraries, and all must end with the same ones. See ADR 0029.
 *
 * 1. A change runs in group 0, which orders all changes. The same request asks for all its libraries.
 * 2. The client's node gives those to the other groups, and answers when all have them. It does so
 *    after an error too: "already exists" must mean that the functions can be called.
 * 3. A group takes only libraries that are later than its own. If the node fails in between, the
 *    group's leader copies them (placement/steer.ts).
 */
import { asciiBytes } from '../../base/text.ts';
import { encodeCommand } from '../../core/command.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import { encodeCommandList } from '../../core/commands/payload.ts';
import { repliesIn } from '../../core/commands/result-reader.ts';
import { CATALOG_GROUP, OPERATION } from '../../core/types.ts';
import type { Summary } from '../requests/summary.ts';
import type { Result, Spread } from './spread.ts';
import type { SpreadingView } from './view.ts';

const OFFER = ['FUNCTION', 'OFFER'].map(asciiBytes);

export function commandToAdopt(revision: number, records: readonly Uint8Array[]): Uint8Array {
  const value = encodeCommandList([{ words: ['FUNCTION', 'ADOPT', `${revision}`, ...records] }]);
  return encodeCommand({ operation: OPERATION.COMMANDS, value });
}

/** The request has one command, which changes the libraries. */
export function changeLibraries({ routes }: SpreadingView, summary: Summary): Spread {
  const { args } = summary;
  const words = Array.from({ length: args.count }, (_, word) => args.view(word));
  const parts = [{ group: CATALOG_GROUP, command: summary.withWords(words, OFFER) }];
  const next = (first: Result): Spread => {
    const { reply, revision, records } = readOffer(first);
    const command = commandToAdopt(revision, records);
    const others = revision === 0 ? [] : routes.slice(1);
    return {
      parts: others.map(({ id }) => ({ group: id, command })),
      errands: [],
      merge: () => reply,
    };
  };
  return { parts, errands: [], merge: (results) => results[0]!, next };
}

function readOffer(result: Result) {
  const { value } = result;
  const reader = repliesIn(value);
  reader.skipReply();
  const reply = { ...result, value: value.slice(0, reader.at) };
  const [revision, ...records] = Array.from(
    { length: reader.nextInteger() },
    () => reader.nextBulk()!,
  );
  return { reply, revision: Number(latin1(revision!)), records };
}
