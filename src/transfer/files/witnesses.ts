/**
 * Notices that a database is flushed, swapped or restored during a scan. Each of these changes all keys
 * at once. So it compares the revisions of a few exported keys after each page, and takes an untouched one as
 * proof that none has happened.
 */
import { type ApexClient, ApexError } from '../../../clients/js/apex_kv.mjs';
import { EXIT } from '../../base/exit.ts';
import { TransferFailure } from '../failure.ts';

/** Clients may well change fewer keys than MIN at once. */
export const WITNESSES = { MIN: 8, MAX: 32 };

interface Witness {
  readonly db: number;
  readonly key: Uint8Array;
  /** It is 0 if the key is missing. */
  readonly revision: number;
}

export async function witnessOf(client: ApexClient, db: number, key: Uint8Array): Promise<Witness> {
  try {
    const { results } = await client.transaction([], [{ op: 'length', key }], { db });
    return { db, key, revision: results[0]!.revision };
  } catch (error) {
    if (!(error instanceof ApexError)) throw error;
    throw new TransferFailure(EXIT.UNAVAILABLE, `cannot read a key's revision: ${error.message}`);
  }
}

export class Witnesses {
  readonly #client: ApexClient;
  #known: Witness[] = [];

  constructor(client: ApexClient) {
    this.#client = client;
  }

  /**
   * Whether all keys seem to have changed since the last call. `read` are the keys of the latest page.
   * Clients can rewrite a small database that fast, so there only removals count.
   */
  async haveAllChanged(
    db: number,
    read: readonly Uint8Array[],
    isSmall: boolean,
  ): Promise<boolean> {
    const lookAt = (all: readonly Omit<Witness, 'revision'>[]) =>
      Promise.all(all.map((it) => witnessOf(this.#client, it.db, it.key)));
    const before = this.#known;
    const added = await lookAt(read.slice(-WITNESSES.MAX).map((key) => ({ db, key })));
    const now = await lookAt(before);
    this.#known = [...now, ...added].filter(({ revision }) => revision > 0).slice(-WITNESSES.MAX);
    const isGone = ({ revision }: Witness): boolean => revision === 0;
    const hasChanged = (it: Witness, at: number): boolean =>
      isSmall ? isGone(it) : it.revision !== before[at]!.revision;
    return (
      (now.length >= WITNESSES.MIN && now.every(hasChanged)) ||
      (added.length >= WITNESSES.MIN && added.every(isGone))
    );
  }
}
