/** The page's calls for collections. */
import type {
  Element,
  ElementChange,
  ElementPage,
} from '../../../../src/operator/collections/types.ts';
import { callJson } from '../../api.ts';
import type { Place } from '../store.ts';

/** Where a page starts, and the pattern of its fields or members. Null: none. */
export interface Start {
  readonly from: string | null;
  readonly match: string | null;
}

const pathOf = ({ db, key }: Place): string => `elements?key=${key}&db=${db}`;

const given = (all: Readonly<Record<string, string | null>>) =>
  Object.fromEntries(Object.entries(all).filter(([, text]) => text !== null)) as Record<
    string,
    string
  >;

export const readPage = (place: Place, start: Start): Promise<ElementPage> =>
  callJson(pathOf(place), { query: given({ ...start }) });

/** `match` is that of the page that had the element. */
export const readWhole = (place: Place, { ref, digest }: Element, match: string | null) =>
  callJson<Element>(pathOf(place), { query: given({ ref, digest, match }) });

export const send = (place: Place, change: ElementChange, match: string | null = null) =>
  callJson(pathOf(place), {
    method: 'POST',
    query: given({ match }),
    body: JSON.stringify(change),
  });
