/**
 * Makes the target's keys equal to those of an etcd that is being written to (ADR 0073).
 *
 * 1. Each page is read at the source's present revision, so a compaction cannot take it away.
 * 2. Events are written only between two pages. So a page is never older than an event before it.
 * 3. An event may be older than a page before it, but then a later event follows for that key. So the
 *    target has a state of the source once the events have reached the last page's revision.
 */
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { stampOf } from '../../core/features/etcd/public.ts';
import type { Progress } from '../../terminal/progress.ts';
import type { Fence } from '../follow/fence.ts';
import { Changes, isDelete } from './changes.ts';
import { type EtcdClient, OutOfRange } from './client.ts';
import { countOf, fieldsOf, type Page, pagesOf, revisionOf } from './keys.ts';
import { copyLeases, type Sides } from './leases.ts';
import { type Loaded, loadWith } from './load.ts';
import { markAt } from './origin.ts';
import { type EtcdWriter, type HeldPage, heldKeysIn } from './target.ts';

const COPIES_MAX = 5;

/** The target then has the state at the result's revision. The caller closes the result. */
export async function copyKeys(sides: Sides, progress: Progress): Promise<Changes> {
  const { client, writer } = sides;
  const changes = await Changes.open(client, { after: await revisionOf(client) });
  try {
    let [keys, lastRevision] = [0, 0];
    for await (const page of pagesOf(client)) {
      await writeDifferences(sides, page);
      await writeChanges(writer, changes);
      keys += page.keys.length;
      lastRevision = page.revision;
      progress.show("copying etcd's keys", keys, keys + page.remaining);
    }
    while (changes.revision < lastRevision) {
      await changes.wait(true);
      await writeChanges(writer, changes);
    }
    return changes;
  } catch (error) {
    changes.close();
    throw error;
  }
}

/** Stores the events that have come. */
export async function writeChanges(writer: EtcdWriter, changes: Changes): Promise<void> {
  for (const event of changes.take()) {
    const fields = fieldsOf(event.kv!);
    await (isDelete(event) ? writer.delete(fields.key, fields.mod) : writer.put(fields));
  }
  await writer.drain(changes.revision);
}

async function writeDifferences({ fence, writer }: Sides, page: Page): Promise<void> {
  const lacking = new Map(page.keys.map((fields) => [latin1(fields.key), fields]));
  for (let from: string | null = page.from; from !== null;) {
    const { stamps, next }: HeldPage = await heldKeysIn(fence, { from, until: page.until });
    from = next;
    for (const [name, stamp] of stamps) {
      const fields = lacking.get(name);
      if (fields === undefined) await writer.delete(latin1Bytes(name), page.revision);
      else if (stampOf(fields) === stamp) lacking.delete(name);
    }
  }
  for (const fields of lacking.values()) await writer.put(fields);
}

/** A plain import. It copies one state of the source into an empty cluster, and opens that. */
export async function copyOnce(
  client: EtcdClient,
  fence: Fence,
  progress: Progress,
): Promise<Loaded> {
  // A wrong address or login must fail before the cluster is closed.
  await countOf(client);
  let loaded: Loaded | null = null;
  await loadWith(fence, progress, async (writer) => {
    const sides = { client, fence, writer };
    for (let copies = 1; loaded === null; copies++) {
      try {
        const changes = await copyKeys(sides, progress);
        changes.close();
        loaded = { revision: changes.revision, keyCount: await countOf(client, changes.revision) };
      } catch (error) {
        if (!(error instanceof OutOfRange) || copies === COPIES_MAX) throw error;
        progress.say(`note: ${error.message} Trying again.`);
        await writer.drain();
      }
    }
    await copyLeases(sides, progress);
    return { ...loaded, mark: markAt(client, loaded.revision) };
  });
  return loaded!;
}
