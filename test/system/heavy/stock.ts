/**
 * Gives a trial its keys, and stores nothing twice: keys stay until a write may have changed them,
 * and a large collection is a copy of a template in another database.
 */
import { encodeCommands, textOf } from '../../../src/core/protocol/resp/client.ts';
import { VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import {
  isOnCollections,
  isOnDocuments,
  storeDocuments,
  storeFor,
  storeLongKeys,
  storeShortKeys,
  storeSmallKeys,
} from './data.ts';
import { ask, succeed, type Words } from './exchange.ts';
import type { TimedNode } from './timed-node.ts';

const LISTED_KEYS = 20_000;
const DOCUMENTS = 1500;
const TEMPLATE_DATABASE = '7';
const SELECT_TEMPLATE = ['SELECT', TEMPLATE_DATABASE];

export interface Contents {
  /** The group of commands whose type the keys get. */
  readonly group: string;
  /** Each of these keys gets a value of about `bytes`. */
  readonly keys: readonly string[];
  readonly bytes: number;
  /** So many short keys get one element each. */
  readonly smallKeys: number;
  /** There are also many keys, and some of the longest, for a command that lists keys. An index gets many documents. */
  readonly isListed: boolean;
}

export class Stock {
  readonly #node: TimedNode;
  /** The contents that database 0 was last given, as JSON. */
  #given = '';
  /** What `#measure` returned then. */
  #sizes = '';
  #mayHaveChanged = false;

  constructor(node: TimedNode) {
    this.#node = node;
  }

  noteWrite(): void {
    this.#mayHaveChanged = true;
  }

  /** Replaces the contents of database 0, unless it still has these. */
  async provide(contents: Contents): Promise<void> {
    const { group, keys, bytes, smallKeys, isListed } = contents;
    const wanted = JSON.stringify(contents);
    const isCopied = isOnCollections(group) && bytes === VALUE_BYTES_MAX && keys.length > 0;
    if (wanted === this.#given) {
      if (!this.#mayHaveChanged) return;
      // A write that has left a collection's size as it was has left the next command its work.
      if (isCopied && (await this.#measure(keys)) === this.#sizes) return;
    }
    const { address } = this.#node;
    const what = `storing ${keys.length} × ${bytes} bytes and ${smallKeys} small keys (${group})`;
    await this.#node.watch(what, async () => {
      // The forms of MOVE and COPY write to database 1.
      await this.#send(['FLUSHDB'], ['SELECT', '1'], ['FLUSHDB']);
      if (isOnDocuments(group))
        return await storeDocuments(address, group, isListed ? DOCUMENTS : 1);
      if (isCopied) await this.#copy(group, keys);
      else await storeFor(group, address, keys, bytes);
      await storeSmallKeys(address, group, smallKeys);
      if (!isListed) return;
      await storeLongKeys(address);
      await storeShortKeys(address, LISTED_KEYS);
    });
    this.#given = wanted;
    this.#sizes = isCopied ? await this.#measure(keys) : '';
    this.#mayHaveChanged = false;
  }

  async #measure(keys: readonly string[]): Promise<string> {
    const usages = keys.map((key) => ['MEMORY', 'USAGE', key]);
    return (await ask(this.#node.address, usages)).map(textOf).join();
  }

  async #copy(group: string, keys: readonly string[]): Promise<void> {
    const { address } = this.#node;
    const [, exists] = await ask(address, [SELECT_TEMPLATE, ['EXISTS', group]]);
    if (textOf(exists!) === '0') {
      // Only one template stays, because each snapshot has to save it.
      await this.#send(SELECT_TEMPLATE, ['FLUSHDB']);
      await storeFor(group, address, [group], VALUE_BYTES_MAX);
      await this.#send(['MOVE', group, TEMPLATE_DATABASE]);
    }
    const copies = keys.map((key) => ['COPY', group, key, 'DB', '0', 'REPLACE']);
    await this.#send(SELECT_TEMPLATE, ...copies);
  }

  #send(...commands: Words[]): Promise<void> {
    return succeed(this.#node.address, [encodeCommands(commands)]);
  }
}
