/**
 * Makes the keyspace notifications of one entry, as messages for this node's subscribers.
 *
 * 1. A draft reports the keys that a step or command changes. Their events are named when that ends,
 *    and leave the store only if the request commits.
 * 2. Only some replicas do this, so it counts no work and changes no result.
 */

import { concatBytes, equalBytes } from '../../base/bytes.ts';
import { clearList } from '../../base/lists.ts';
import { CHANNEL_BYTES_MAX } from '../access/channels.ts';
import { type Arguments, latin1Bytes } from '../commands/arguments.ts';
import { type Events, type KeyEvent, keyEvent } from '../commands/events.ts';
import { classOfLetter } from '../event-classes.ts';
import { EXPIRY, TX } from '../transaction.ts';
import { DATABASES } from '../types.ts';
import type { ChangedKey } from './change-lane.ts';
import { DEL, EXPIRE, MOVE, NEW, RENAME, STEP_EVENTS } from './key-events.ts';
import { MESSAGE_BYTES, type Published } from './messages.ts';
import type { DraftMessages } from './transactions/draft-messages.ts';

const KEYSPACE = classOfLetter('K');
const KEYEVENT = classOfLetter('E');
const NONE = new Uint8Array(0);

/** The memory of one request's notifications. */
const REQUEST_BYTES_MAX = 48 * 1024 * 1024;

/** It stands for the notifications of a request that had too many. */
export const NOTIFICATIONS_LOST: Published = {
  isShard: false,
  channel: NONE,
  payload: NONE,
  about: null,
};

interface Key extends ChangedKey {
  readonly database: number;
  readonly exists: boolean;
}

export class Notifier {
  readonly #classes: number;
  readonly #messages: DraftMessages;
  #command: { readonly events: Events | null; readonly args: Arguments } | null = null;
  /** The keys that the running step or command has changed, and whether each existed before. */
  readonly #changed = new Map<Key, boolean>();
  readonly #further: (readonly [KeyEvent, Key])[] = [];
  /** The events that the running command has named itself. */
  #named: readonly KeyEvent[] = [];
  #requestBytes = 0;

  constructor(classes: number, messages: DraftMessages) {
    this.#classes = classes;
    this.#messages = messages;
  }

  /** For a change of the table that no draft has reported. */
  notify(event: KeyEvent, database: number, key: ChangedKey): void {
    const { target } = this.#messages;
    for (const message of this.#messagesOf(event, database, key)) target!.push(message);
  }

  beginCommand(events: Events | null, args: Arguments): void {
    this.#command = { events, args };
    this.#named = [];
  }

  nameEvents(events: readonly KeyEvent[] | null): void {
    if (events === null) this.beginCommand(null, this.#command!.args);
    else this.#named = events;
  }

  /** Call it before `key.exists` changes. */
  noteChange(key: Key): void {
    if (key.database < DATABASES && !this.#changed.has(key)) this.#changed.set(key, key.exists);
  }

  /** An event of a stream that follows the command's own. */
  noteStreamEvent(name: string, key: Key): void {
    this.#further.push([keyEvent('t', name), key]);
  }

  endStep({ operation, expiry }: { readonly operation: number; readonly expiry: number }): void {
    const [key, source] = this.#changed.keys();
    if (key === undefined) return;
    // Redis removes the old target of these two first.
    const isNew = !this.#changed.get(key) || operation === TX.RENAME || operation === TX.COPY;
    this.#changed.clear();
    if (key.exists && isNew) this.#keep(NEW, key);
    if (source !== undefined) {
      const [from, to] = source.database === key.database ? RENAME : MOVE;
      this.#keep(from, source);
      this.#keep(to, key);
    } else this.#keep((key.exists ? STEP_EVENTS.get(operation) : null) ?? DEL, key);
    const hasTime = expiry === EXPIRY.AFTER || expiry === EXPIRY.AT;
    if (key.exists && operation === TX.SET && hasTime) this.#keep(EXPIRE, key);
  }

  endCommand(): void {
    if (this.#changed.size === 0) return;
    const { events: eventsOf, args } = this.#command!;
    const events = eventsOf?.(args) ?? [];
    const changed = [...this.#changed];
    // A move within one key has both events for it.
    if (events.length === 2 && equalBytes(args.view(1), args.view(2))) {
      changed.push([changed[0]![0], true]);
    }
    for (const [at, [key, existed]] of changed.entries()) {
      const event = events[at];
      if (key.exists && (!existed || event?.isAlwaysNew === true)) this.#keep(NEW, key);
      if (event !== undefined && (key.exists || !event.isStoring)) this.#keep(event, key);
      for (const named of this.#named) this.#keep(named, key);
      if (!key.exists && existed) this.#keep(DEL, key);
    }
    for (const [event, key] of this.#further) this.#keep(event, key);
    this.#changed.clear();
    clearList(this.#further);
  }

  /** A native transaction has committed. Commands in words commit their messages themselves. */
  commit(): void {
    this.#messages.commit();
  }

  endRequest(): void {
    this.#messages.clear();
    this.#changed.clear();
    clearList(this.#further);
    this.#requestBytes = 0;
  }

  #keep(event: KeyEvent, key: Key): void {
    if (this.#requestBytes > REQUEST_BYTES_MAX) return;
    for (const message of this.#messagesOf(event, key.database, key)) {
      this.#requestBytes += MESSAGE_BYTES + 2 * key.keyBytes;
      this.#messages.keep(message);
    }
    if (this.#requestBytes > REQUEST_BYTES_MAX) this.#messages.keep(NOTIFICATIONS_LOST);
  }

  #messagesOf({ name, class: bit }: KeyEvent, database: number, changed: ChangedKey): Published[] {
    const classes = this.#classes;
    if ((classes & bit) === 0 || database >= DATABASES) return [];
    const { keyAt, keyBytes } = changed;
    const key = new Uint8Array(changed.key.subarray(keyAt, keyAt + keyBytes));
    const about = { database, key };
    const messages: Published[] = [];
    const head = latin1Bytes(`__keyspace@${database}__:`);
    if ((classes & KEYSPACE) !== 0 && head.length + keyBytes <= CHANNEL_BYTES_MAX) {
      const channel = concatBytes([head, key]);
      messages.push({ isShard: false, channel, payload: latin1Bytes(name), about });
    }
    if ((classes & KEYEVENT) !== 0) {
      const channel = latin1Bytes(`__keyevent@${database}__:${name}`);
      messages.push({ isShard: false, channel, payload: key, about });
    }
    return messages;
  }
}
