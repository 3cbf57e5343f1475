/** Collects the small parts of one key in an RDB file into the pages that the writer takes. */
import { formatDouble } from '../../base/double.ts';
import type { KeyStart } from '../../core/rdb/file.ts';
import { byteLengthOf, type Part as RdbPart, type StreamId } from '../../core/rdb/parts.ts';
import { idText, isOneValue, type Part, type StreamEntry } from '../parts.ts';
import type { Tail } from './stream-tails.ts';

const PAGE_ITEMS = 1000;
const PAGE_BYTES = 256 * 1024;

export class KeyPages {
  readonly start: KeyStart;
  /** The bytes of the page so far. */
  bytes = 0;
  /** Whether the key has had no part yet. Old servers have written such keys, and load none of them. */
  isEmpty = true;
  readonly #tail: Tail | null;
  #isFirst = true;
  #items = 0;
  #elements: Uint8Array[] = [];
  #times: (number | null)[] = [];
  #entries: StreamEntry[] = [];
  #topId: StreamId = 0n;

  /** `tail` is for a stream. */
  constructor(start: KeyStart, tail: Tail | null) {
    this.start = start;
    this.#tail = tail;
  }

  get isFull(): boolean {
    return this.#items >= PAGE_ITEMS || this.bytes >= PAGE_BYTES;
  }

  add(part: RdbPart): void {
    this.isEmpty = false;
    if (part.kind === 'element') this.#elements.push(part.value);
    else if (part.kind === 'field') {
      this.#elements.push(part.name, part.value);
      this.#times.push(part.expiresAtMs);
    } else if (part.kind === 'scored') {
      this.#elements.push(part.member, Buffer.from(formatDouble(part.score)));
    } else if (part.kind === 'entry') {
      this.#entries.push({ id: idText(part.id), fields: part.words });
      this.#topId = part.id;
    } else return;
    this.#items++;
    this.bytes += byteLengthOf(part);
  }

  /** Returns the page, and begins the next. */
  take(isLast: boolean): Part {
    const page = this.#tail === null ? this.#plainPage() : this.#streamPage(this.#tail, isLast);
    [this.#elements, this.#times, this.#entries, this.#items, this.bytes] = [[], [], [], 0, 0];
    this.#isFirst = false;
    return page;
  }

  #plainPage(): Part {
    const { type } = this.start;
    const elements = this.#elements;
    if (this.#times.some((ms) => ms !== null))
      return { type: 'hash', elements, expiresAt: this.#times };
    return (isOneValue(type) ? { type, value: elements[0]! } : { type, elements }) as Part;
  }

  #streamPage({ head, pending }: Tail, isLast: boolean): Part {
    let later = isLast ? 0 : pending.length;
    while (later > 0 && pending[later - 1]!.number <= this.#topId) later--;
    const own = { entries: this.#entries, pending: pending.splice(later) };
    return { type: 'stream', head: this.#isFirst ? head : null, ...own };
  }
}
