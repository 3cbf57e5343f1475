/**
 * The hashes of Redis 8.10 that share their field names in a *template*. A file lists its templates
 * before its keys, which name one by its id. A payload has the template before the values.
 */
import { WORK } from '../budget/budget.ts';
import type { Job } from '../budget/job.ts';
import { ENCODING, expect, VERSION } from './format.ts';
import { type RdbInput, TOO_LONG } from './input.ts';
import { bytesOf, integerOf, listpackItems, nextOf } from './packed.ts';
import type { Sink } from './parts.ts';
import { field, type ValueReader } from './values.ts';

/** How the names of a template within a value are stored. */
const NAMES = { LISTPACK: 0, STRINGS: 1 } as const;

export class Templates {
  readonly #namesById = new Map<number, Uint8Array[]>();

  /** Reads a file's record of one template. */
  *add(input: RdbInput): Job {
    const id = yield* input.length();
    expect(!this.#namesById.has(id), 'two templates of hashes have one id');
    this.#namesById.set(id, yield* readNames(input, NAMES.STRINGS));
  }

  /** Null: the encoding is not that of a hash with a template. */
  readerOf(encoding: number, version: number): ValueReader | null {
    const isKnown = encoding >= ENCODING.TEMPLATE_LISTPACK && encoding <= ENCODING.TEMPLATE_ID;
    if (!isKnown || version !== VERSION.TEMPLATES) return null;
    return { type: 'hash', read: (input, sink) => this.#read(input, encoding, sink) };
  }

  *#read(input: RdbInput, encoding: number, sink: Sink): Job {
    let names: Uint8Array[] | null = null;
    if (encoding === ENCODING.TEMPLATE_ID) names = this.#namesOf(yield* input.length());
    else if (encoding !== ENCODING.TEMPLATE_ID_LISTPACK)
      names = yield* readNames(input, yield* input.length());
    if (encoding === ENCODING.TEMPLATE || encoding === ENCODING.TEMPLATE_ID) {
      for (const name of names!) {
        sink(field(name, yield* input.string(), null));
        if (input.meter.isDue) yield;
      }
      return;
    }
    const listpack = yield* input.string();
    if (listpack === TOO_LONG) return sink({ kind: 'gap' });
    const items = listpackItems(listpack);
    const id = Number(integerOf(nextOf(items)));
    for (const name of names ?? this.#namesOf(id)) {
      sink(field(name, bytesOf(nextOf(items)), null));
      input.meter.spend(4 * WORK.CELL);
      if (input.meter.isDue) yield;
    }
    expect(items.next().done === true, 'a hash has more values than its template has fields');
  }

  #namesOf(id: number): Uint8Array[] {
    const names = this.#namesById.get(id);
    expect(names !== undefined, 'a hash names an unknown template');
    return names;
  }
}

function* readNames(input: RdbInput, form: number): Job<Uint8Array[]> {
  expect(form <= NAMES.STRINGS, 'a template has an unknown form');
  const isPacked = form === NAMES.LISTPACK;
  const names = isPacked ? Array.from(listpackItems(yield* input.string()), bytesOf) : [];
  for (let left = isPacked ? 0 : yield* input.length(); left > 0; left--)
    names.push(yield* input.string());
  expect(names.length > 0, 'a template has no field');
  return names;
}
