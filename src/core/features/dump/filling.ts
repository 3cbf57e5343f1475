/** Builds a fresh collection from the parts of an RDB value. A name that occurs twice is damage. */

import { Arguments } from '../../commands/arguments.ts';
import { type Collection, EMPTY, spanOf, TYPE } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { HASH, LIST, SET, STREAM, ZSET } from '../../commands/value-types.ts';
import { expect } from '../../rdb/format.ts';
import type { Field, Part, Sink } from '../../rdb/parts.ts';
import {
  encodeFields,
  entryKey,
  Group,
  MESSAGE_WORK,
  META,
  NEVER,
  PENDING_WORK,
  Producers,
  putIdInView,
} from '../streams/public.ts';
import { addMember } from '../zsets/public.ts';

const TYPES = { list: LIST, set: SET, zset: ZSET, hash: HASH, stream: STREAM } as const;
export type FilledType = keyof typeof TYPES;
const TWICE = 'a name occurs twice';

export class Filling {
  readonly collection: Collection;
  readonly #keys: KeySpace;
  /** The latest group of a stream. */
  #group: Group | null = null;
  /** The owner of its latest pending entry. */
  #owner: { readonly name: Uint8Array; readonly number: number } | null = null;

  constructor(keys: KeySpace, type: FilledType) {
    this.#keys = keys;
    this.collection = keys.fresh(TYPES[type]);
  }

  readonly add: Sink = (part) => {
    const { collection } = this;
    const { cells } = collection;
    if (part.kind === 'element') {
      if (collection.type.code === TYPE.LIST) cells.insert(cells.count, spanOf(part.value));
      else expect(cells.add(spanOf(part.value), EMPTY), TWICE);
    } else if (part.kind === 'scored') {
      expect(addMember(collection, spanOf(part.member), part.score), TWICE);
    } else if (part.kind === 'field') this.#addField(part);
    else this.#addToStream(part);
  };

  #addField({ name, value, expiresAtMs }: Field): void {
    const keys = this.#keys;
    if (expiresAtMs !== null && expiresAtMs <= keys.clockMs && !keys.isFollowing) return;
    expect(this.collection.cells.add(spanOf(name), spanOf(value)), TWICE);
    if (expiresAtMs !== null) this.collection.withDeadlines().expireAt(spanOf(name), expiresAtMs);
  }

  #addToStream(part: Part): void {
    const stream = this.collection;
    const { cells, meta } = stream;
    const group = this.#group!;
    this.#keys.spend(PENDING_WORK);
    if (part.kind === 'entry') {
      cells.append(entryKey(part.id), encodeFields(Arguments.of(part.words), 0, this.#keys));
    } else if (part.kind === 'counters') {
      stream.touch();
      putIdInView(meta, META.LAST_ID, part.lastId);
      putIdInView(meta, META.DELETED_ID, part.deletedId);
      meta.setBigInt64(META.ADDED, part.added);
    } else if (part.kind === 'group') {
      expect(Group.find(stream, spanOf(part.name)) === null, TWICE);
      this.#group = Group.create(stream, spanOf(part.name));
      this.#group.lastId = part.lastId;
      this.#group.entriesRead = part.entriesRead;
      this.#group.save();
      this.#owner = null;
    } else if (part.kind === 'consumer') {
      expect(group.findConsumer(spanOf(part.name)) === null, TWICE);
      const consumer = group.meet(spanOf(part.name), part.seenMs);
      group.saveConsumer({ ...consumer, activeMs: part.activeMs ?? NEVER });
    } else if (part.kind === 'produced') {
      this.#keys.spend(MESSAGE_WORK);
      new Producers(stream).set(part, part.id);
    } else if (part.kind === 'window') new Producers(stream).save(part);
    else if (part.kind === 'pending') {
      const { id, consumer: name, timeMs, deliveries: count } = part;
      if (name === null) {
        group.release(id, count);
        return;
      }
      if (this.#owner?.name !== name) {
        this.#owner = { name, number: group.findConsumer(spanOf(name))!.number };
      }
      group.deliver(id, { consumer: this.#owner.number, timeMs, count });
    }
  }
}
