/** Asks a server when the fields of hashes expire. Redis before 7.4 and Valkey before 9 have no such fields. */

import { codeOf } from '../client/refusals.ts';
import { type RespReply, textOf, type Word } from '../core/protocol/resp/client.ts';
import { hasChanged, type Server } from './pages.ts';
import type { HashPart } from './parts.ts';

const MISSING = -2;

export const isUnknownCommand = (reply: RespReply): boolean =>
  reply.kind === '-' && /unknown command|unsupported|not (supported|allowed)/i.test(textOf(reply)!);

export const onFields = (name: string, key: Word, fields: readonly Word[]): Word[] => [
  ...[name, key, 'FIELDS', `${fields.length}`],
  ...fields,
];

type Note = (text: string) => void;

export interface KeyedPart {
  readonly key: Uint8Array;
  readonly part: HashPart;
}

export class FieldTimes {
  readonly #server: Server;
  readonly #note: Note | undefined;
  /** Whether the server answers HPEXPIRETIME, or null if it has not been asked yet. */
  #tells: boolean | null = null;

  constructor(server: Server, note?: Note) {
    this.#server = server;
    this.#note = note;
  }

  /**
   * Returns the parts with their fields' expiry times, and without the fields that have gone since
   * they were read.
   */
  async addTo(hashes: readonly KeyedPart[]): Promise<HashPart[]> {
    if (hashes.length > 0) this.#tells ??= await this.#probe(hashes[0]!.key);
    if (hashes.length === 0 || !this.#tells) return hashes.map(({ part }) => part);
    const commands = hashes.map(({ key, part }) =>
      onFields(
        'HPEXPIRETIME',
        key,
        part.elements.filter((_, at) => at % 2 === 0),
      ),
    );
    const replies = await this.#server.send(commands);
    const refused = replies.find((reply) => reply.kind === '-' && !hasChanged(reply));
    if (refused !== undefined) throw this.#server.refusalOf('HPEXPIRETIME', refused);
    return hashes.map(({ part }, at) => withTimes(part, replies[at]!));
  }

  async #probe(key: Uint8Array): Promise<boolean> {
    const [reply] = await this.#server.send([onFields('HPEXPIRETIME', key, [''])]);
    if (codeOf(reply!) !== 'FORBIDDEN') return !isUnknownCommand(reply!);
    if (this.#note === undefined) throw this.#server.refusalOf('HPEXPIRETIME', reply!);
    this.#note(
      'fields of hashes lose their expiry, if they have one: the user lacks +hpexpiretime',
    );
    return false;
  }
}

function withTimes({ type, elements }: HashPart, { items }: RespReply): HashPart {
  const times = Array.from({ length: elements.length / 2 }, (_, at) =>
    items[at] === undefined ? MISSING : Number(textOf(items[at])),
  );
  const left = elements.filter((_, at) => times[at >>> 1] !== MISSING);
  if (times.every((ms) => ms < 0)) return { type, elements: left };
  const expiresAt = times
    .filter((ms) => ms !== MISSING)
    .map((ms) => (ms < 0 ? null : Math.min(ms, Number.MAX_SAFE_INTEGER)));
  return { type, elements: left, expiresAt };
}
