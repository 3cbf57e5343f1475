/** Reads one collection from a server in Redis' protocol, page by page. */

import { createHash } from 'node:crypto';
import { codeOf } from '../client/refusals.ts';
import { chunkedTypeNamed } from '../core/apply/data-types.ts';
import { latin1 } from '../core/commands/arguments.ts';
import type { ChunkedType } from '../core/features/data-type.ts';
import { type RespReply, textOf, type Word } from '../core/protocol/resp/client.ts';
import { isDefaultWindow } from '../core/rdb/parts.ts';
import type { Commands } from './connection.ts';
import {
  idNumber,
  idText,
  type Part,
  type PendingEntry,
  type StreamEntry,
  type StreamGroup,
  type StreamHead,
} from './parts.ts';
import { fieldOf, replyAt } from './redis/survey.ts';
import { rangeOf } from './string-ranges.ts';

export const PAGE_ELEMENTS = 1000;
export const PAGE_BYTES = 1024 * 1024;
/** A list has no cursor, so one command reads as much of it as a server can send without a stall. */
const LIST_PAGE = { ELEMENTS: 100_000, BYTES: 8 * 1024 * 1024 };

export const IDEMPOTENT_MESSAGES = 'the messages that idempotent XADD remembers';

export interface Server {
  /** Sends a pipeline. A command's error is returned as its reply, and is not thrown. */
  send(commands: Commands): Promise<RespReply[]>;
  /** What to throw for an error in reply to this command. */
  refusalOf(command: string, reply: RespReply): Error;
  /** Is told of a part of a key that no command reads, so that a copy lacks it. */
  lacks?(key: Uint8Array, what: string): void;
  /** Is told of a lost value, whose key then counts as changed. Without it, a loss ends the transfer. */
  lost?(): void;
}

/** While the key was read, it has lost its type, a stream its group, or a list has changed. */
export class KeyChanged extends Error {}

export const hasChanged = (reply: RespReply): boolean =>
  reply.kind === '-' &&
  /^(WRONGTYPE|NOGROUP|ERR no such key|ERR not found|Existing key has wrong)/.test(textOf(reply)!);

function isUnread(server: Server, reply: RespReply): boolean {
  const isLost = server.lost !== undefined && codeOf(reply) === 'VALUE_DAMAGED';
  if (isLost) server.lost!();
  return isLost || hasChanged(reply);
}

/** A cluster may list a key above the limit, and refuse commands that name it. */
export const isKeyRefused = (reply: RespReply): boolean => codeOf(reply) === 'KEY_TOO_LARGE';

/** Sends a pipeline. Any error but a change of type or a refused key ends the transfer. */
export async function askAboutKeys(server: Server, commands: Commands): Promise<RespReply[]> {
  if (commands.length === 0) return [];
  const replies = await server.send(commands);
  const at = replies.findIndex(
    (reply) => reply.kind === '-' && !isUnread(server, reply) && !isKeyRefused(reply),
  );
  if (at >= 0) throw server.refusalOf(`${commands[at]![0]}`, replies[at]!);
  return replies;
}

export const valuesOf = ({ items }: RespReply): Uint8Array[] => items.map(({ value }) => value!);

/** Yields the keys of each page of a SCAN with these options. A key may come twice. */
export async function* scannedKeys(
  ask: (commands: Commands) => Promise<RespReply[]>,
  options: readonly Word[],
): AsyncGenerator<Uint8Array[]> {
  let cursor = '0';
  do {
    const [page] = await ask([['SCAN', cursor, ...options]]);
    cursor = textOf(page!.items[0]!)!;
    yield valuesOf(page!.items[1]!);
  } while (cursor !== '0');
}

/** The types that can be read in pages. */
export type PagedType = Exclude<Part, { value: Uint8Array }>['type'];

const SCANS = { hash: 'HSCAN', set: 'SSCAN', zset: 'ZSCAN' } as const;

/** What is left of a stream's entries, or of one group's pending entries. */
interface Pager<Item> {
  /** The id to read from next, or null once all items are read. */
  from: bigint | null;
  items: Item[];
  readonly read: (from: string) => Promise<Item[]>;
}

export class Pages {
  readonly #server: Server;
  readonly #key: Uint8Array;
  /** The number of elements to ask for in each page. */
  #count: number;
  readonly #elementBytes: number;

  /** `elementBytes` is an estimate. */
  constructor(server: Server, key: Uint8Array, elementBytes: number) {
    this.#server = server;
    this.#key = key;
    this.#elementBytes = elementBytes;
    this.#count = Math.max(1, Math.min(PAGE_ELEMENTS, Math.floor(PAGE_BYTES / elementBytes)));
  }

  /**
   * Yields the collection's parts. Throws KeyChanged. A scan may return an element twice. With `mayTear`,
   * a list or a string is read once and in small pages, so one that changes may be torn.
   */
  of(type: PagedType, mayTear = false): AsyncGenerator<Part> {
    if (type === 'stream') return this.#stream();
    if (type === 'string') return this.#string(mayTear);
    if (type === 'list') return mayTear ? this.#listPages() : this.#list();
    const chunked = chunkedTypeNamed(type);
    return chunked === null ? this.#scan(type as keyof typeof SCANS) : this.#chunks(chunked);
  }

  async *#string(mayTear: boolean): AsyncGenerator<Part> {
    const { value } = await this.#ask(() => [mayTear ? 'STRLEN' : 'GET', this.#key]);
    if (value === null) throw new KeyChanged();
    if (!mayTear) return yield { type: 'string', value };
    for (let at = 0, length = Number(latin1(value)); at < length; at += PAGE_BYTES) {
      const last = Math.min(length, at + PAGE_BYTES) - 1;
      const page = await this.#ask(() => ['GETRANGE', this.#key, `${at}`, `${last}`]);
      yield rangeOf(length, at, page.value!);
    }
  }

  async *#chunks(type: ChunkedType): AsyncGenerator<Part> {
    let last: Uint8Array | null = null;
    for (let iterator = '0'; ;) {
      const [next, bytes] = (await this.#ask(() => [type.scanCommand, this.#key, iterator])).items;
      iterator = textOf(next!)!;
      if (iterator === '0') return;
      const chunk = bytes!.value!;
      const isOfSameValue: boolean =
        type.isChunk(chunk) && (last === null || type.continues(last, chunk));
      if (!isOfSameValue) throw new KeyChanged();
      last = chunk;
      yield { type: type.shape.name, chunk };
    }
  }

  /** A push or a pop shifts the positions. So a list of several pages must read the same a second time. */
  async *#list(): AsyncGenerator<Part> {
    const partElements = this.#count;
    const fitting = Math.floor(LIST_PAGE.BYTES / this.#elementBytes);
    this.#count = Math.max(1, Math.min(LIST_PAGE.ELEMENTS, fitting));
    const [first, second] = [createHash('sha1'), createHash('sha1')];
    const add = (sum: typeof first, elements: readonly Uint8Array[]): void => {
      for (const element of elements) sum.update(`${element.length} `).update(element);
    };
    let pages = 0;
    for await (const { elements } of this.#listPages()) {
      if (++pages > 1 || elements.length === this.#count) add(first, elements);
      for (let at = 0; at < elements.length; at += partElements)
        yield { type: 'list', elements: elements.slice(at, at + partElements) };
    }
    if (pages === 1) return;
    for await (const { elements } of this.#listPages()) add(second, elements);
    if (!first.digest().equals(second.digest())) throw new KeyChanged();
  }

  async *#listPages(): AsyncGenerator<{ type: 'list'; elements: Uint8Array[] }> {
    for (let at = 0, isLast = false; !isLast;) {
      const page = await this.#ask(() => ['LRANGE', this.#key, `${at}`, `${at + this.#count - 1}`]);
      isLast = page.items.length < this.#count;
      yield { type: 'list', elements: valuesOf(page) };
      at += page.items.length;
    }
  }

  async *#scan(type: keyof typeof SCANS): AsyncGenerator<Part> {
    let cursor = '0';
    do {
      const page = await this.#ask(() => [
        SCANS[type],
        this.#key,
        cursor,
        'COUNT',
        `${this.#count}`,
      ]);
      cursor = textOf(page.items[0]!)!;
      const elements = valuesOf(page.items[1]!);
      if (elements.length > 0) yield { type, elements };
    } while (cursor !== '0');
  }

  /** Entries that are added meanwhile are left out, so that the head's counters fit. */
  async *#stream(): AsyncGenerator<Part> {
    const { head: first, waiting } = await this.#head();
    const pagerOf = <Item>(read: Pager<Item>['read']): Pager<Item> => ({
      from: 0n,
      items: [],
      read,
    });
    const entries = pagerOf((from) => this.#entries(from, first.lastId));
    const groups = waiting.map((name) =>
      pagerOf((from) => this.#pending(name, from, first.lastId)),
    );
    const pagers: Pager<{ readonly id: string }>[] = [entries, ...groups];
    const last = idNumber(first.lastId);
    let head: StreamHead | null = first;
    for (let bound = -1n; bound < last; head = null) {
      // Each pager is complete up to the bound.
      bound = last;
      for (const pager of pagers) {
        if (pager.items.length === 0) await this.#refill(pager, last);
        if (pager.from !== null && pager.from <= bound) bound = pager.from - 1n;
      }
      const pending = groups.flatMap((pager) => takeUpTo(pager, bound));
      yield { type: 'stream', head, entries: takeUpTo(entries, bound), pending };
    }
  }

  async #refill(pager: Pager<{ readonly id: string }>, last: bigint): Promise<void> {
    if (pager.from === null) return;
    pager.items = await pager.read(idText(pager.from));
    const end = pager.items.length < this.#count ? last : idNumber(pager.items.at(-1)!.id);
    pager.from = end < last ? end + 1n : null;
  }

  /**
   * Reads the stream's counters and consumer groups. `waiting` names the groups that have pending
   * entries.
   */
  async #head(): Promise<{ head: StreamHead; waiting: Uint8Array[] }> {
    const groups: StreamGroup[] = [];
    const waiting: Uint8Array[] = [];
    // The groups come first, so that none is ahead of the last id.
    for (const group of (await this.#ask(() => ['XINFO', 'GROUPS', this.#key])).items) {
      const name = replyAt(group, 'name')!.value!;
      const consumers = await this.#ask(() => ['XINFO', 'CONSUMERS', this.#key, name]);
      groups.push({
        name,
        lastId: fieldOf(group, 'last-delivered-id')!,
        entriesRead: fieldOf(group, 'entries-read'),
        consumers: consumers.items.map((consumer) => replyAt(consumer, 'name')!.value!),
      });
      if (fieldOf(group, 'pending') !== '0') waiting.push(name);
    }
    const info = await this.#ask(() => ['XINFO', 'STREAM', this.#key]);
    if (Number(fieldOf(info, 'iids-tracked')) > 0)
      this.#server.lacks?.(this.#key, IDEMPOTENT_MESSAGES);
    const head = {
      lastId: fieldOf(info, 'last-generated-id')!,
      entriesAdded: fieldOf(info, 'entries-added'),
      maxDeletedId: fieldOf(info, 'max-deleted-entry-id'),
      groups,
      ...idempotenceIn(info),
    };
    return { head, waiting };
  }

  async #entries(from: string, to: string): Promise<StreamEntry[]> {
    const page = await this.#ask(() => ['XRANGE', this.#key, from, to, 'COUNT', `${this.#count}`]);
    return page.items.map(({ items: [id, fields] }) => ({
      id: textOf(id!)!,
      fields: valuesOf(fields!),
    }));
  }

  async #pending(group: Uint8Array, from: string, to: string): Promise<PendingEntry[]> {
    const page = await this.#ask(() => ['XPENDING', this.#key, group, from, to, `${this.#count}`]);
    const now = Date.now();
    return page.items.map(({ items: [id, consumer, idleMs, deliveries] }) => ({
      id: textOf(id!)!,
      group,
      consumer: consumer!.value!,
      deliveredAt: now - Number(textOf(idleMs!)),
      deliveries: textOf(deliveries!)!,
      ...(textOf(idleMs!) === '-1' ? { deliveredAt: 0, release: 0 } : {}),
    }));
  }

  /** A node bounds its replies, so a page with large elements is asked for again with fewer. */
  async #ask(command: () => readonly Word[]): Promise<RespReply> {
    for (;;) {
      const [reply] = await this.#server.send([command()]);
      if (reply!.kind !== '-') return reply!;
      if (isUnread(this.#server, reply!)) throw new KeyChanged();
      if (this.#count === 1 || !textOf(reply!)!.includes('TRANSACTION_TOO_LARGE')) {
        throw this.#server.refusalOf(`${command()[0]}`, reply!);
      }
      this.#count = Math.ceil(this.#count / 4);
    }
  }
}

/** No command lists the messages that a stream remembers. */
function idempotenceIn(info: RespReply): Pick<StreamHead, 'idempotence'> {
  if (fieldOf(info, 'idmp-duration') === null) return {};
  const settings = {
    seconds: Number(fieldOf(info, 'idmp-duration')),
    size: Number(fieldOf(info, 'idmp-maxsize')),
    added: BigInt(fieldOf(info, 'iids-added') ?? 0),
    duplicates: BigInt(fieldOf(info, 'iids-duplicates') ?? 0),
  };
  return isDefaultWindow(settings) ? {} : { idempotence: { ...settings, messages: [] } };
}

function takeUpTo<Item extends { readonly id: string }>(pager: Pager<Item>, bound: bigint): Item[] {
  const count = pager.items.findIndex(({ id }) => idNumber(id) > bound);
  return pager.items.splice(0, count < 0 ? pager.items.length : count);
}
