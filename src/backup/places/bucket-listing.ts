/**
 * Lists a bucket to its end, or fails. A part of a listing would make an old backup look like the newest.
 *
 * Some stores know only the first version of ListObjects. They ignore the second version's token, and give none.
 */
import {
  type _Object,
  ListObjectsCommand,
  ListObjectsV2Command,
  type ListObjectsV2Output,
  type S3Client,
} from '@aws-sdk/client-s3';

/** S3 may send pages without a name, for example while it passes over delete markers. */
const IDLE_PAGES_MAX = 1000;

interface Query {
  readonly Bucket: string;
  readonly Prefix: string;
  readonly Delimiter: string;
}

type Page = Pick<ListObjectsV2Output, 'Contents' | 'CommonPrefixes' | 'IsTruncated'>;

class Listing {
  readonly objects = new Map<string, _Object>();
  readonly #names = new Set<string>();
  readonly #cursors = new Set<string>();
  #idlePages = 0;

  /** Returns the page's last name, or undefined if it has no new one. */
  add({ Contents = [], CommonPrefixes = [] }: Page): string | undefined {
    const known = this.#names.size;
    for (const object of Contents) this.objects.set(object.Key ?? '', object);
    const names = [...Contents.map((it) => it.Key), ...CommonPrefixes.map((it) => it.Prefix)];
    for (const name of names) this.#names.add(name ?? '');
    this.#idlePages = this.#names.size > known ? 0 : this.#idlePages + 1;
    if (this.#idlePages > 0) return undefined;
    const last = [Contents.at(-1)?.Key, CommonPrefixes.at(-1)?.Prefix];
    return last.sort().findLast((name) => name !== undefined);
  }

  /** Whether a request with this token or marker can bring anything new. */
  leadsOn(cursor: string | undefined): boolean {
    if (!cursor || this.#cursors.has(cursor) || this.#idlePages > IDLE_PAGES_MAX) return false;
    this.#cursors.add(cursor);
    return true;
  }
}

/** Null: the store has not said that the listing has ended, and has given no token that leads on. */
async function byTokens(client: S3Client, query: Query): Promise<Listing | null> {
  const listing = new Listing();
  for (let ContinuationToken: string | undefined; ;) {
    const page = await client.send(new ListObjectsV2Command({ ...query, ContinuationToken }));
    listing.add(page);
    ContinuationToken = page.NextContinuationToken;
    if (!listing.leadsOn(ContinuationToken)) return page.IsTruncated === false ? listing : null;
  }
}

/** If a store does not say whether a page is the last, the listing ends at a page without a new name. */
async function byMarkers(client: S3Client, query: Query): Promise<Listing> {
  const listing = new Listing();
  for (let Marker: string | undefined; ;) {
    const page = await client.send(new ListObjectsCommand({ ...query, Marker }));
    const last = listing.add(page);
    Marker = page.NextMarker || last;
    if (page.IsTruncated === false || (!page.IsTruncated && !Marker)) return listing;
    if (listing.leadsOn(Marker)) continue;
    throw new Error('the store says that its listing goes on, but does not send the rest');
  }
}

/** The objects whose keys start with `Prefix`, and have no further slash. */
export async function listObjects(client: S3Client, Bucket: string, Prefix: string) {
  const query = { Bucket, Prefix, Delimiter: '/' };
  const { objects } = (await byTokens(client, query)) ?? (await byMarkers(client, query));
  return [...objects.values()].filter(({ Key = '' }) => Key.startsWith(Prefix));
}
