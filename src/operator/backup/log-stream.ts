/**
 * Sends a group's applied entries to an archive as they come.
 *
 * It reads the log that the node holds anyway, in memory or on disk, and keeps nothing for a slow
 * reader. The stream ends when the next entry has been compacted or cannot be read.
 */

import type { ServerResponse } from 'node:http';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { logIndex } from '../../base/units.ts';
import { entriesAfter } from '../../core/raft/log.ts';
import type { AdminRequest, OnRead } from '../../node/contract.ts';
import type { Group } from '../../node/group.ts';
import { STREAM_HEADERS } from '../http/answer.ts';
import { CHUNK_HEAD_BYTES } from './types.ts';

/** One chunk is copied between two turns. A single entry may be larger. */
const CHUNK_BYTES_MAX = 512 * 1024;
const CHUNK_ENTRIES_MAX = 2048;
/** A snapshot leaves about a thousand entries behind it, so the stream must stay close. */
const LOOK_EVERY_MS = 20;
const IDLE_CHUNK_EVERY_MS = 1000;

export interface LogReader {
  readonly ask: (request: AdminRequest) => void;
  readonly mayGoOn: () => boolean;
  /** Called when the reader has been sent every applied entry. */
  readonly onCurrent: () => void;
}

export async function streamLog(
  response: ServerResponse,
  group: Group,
  first: number,
  { ask, mayGoOn, onCurrent }: LogReader,
): Promise<void> {
  response.writeHead(200, { ...STREAM_HEADERS, 'content-type': 'application/octet-stream' });
  let after = first;
  let sentAt = Number.NEGATIVE_INFINITY;
  while (!response.destroyed && mayGoOn() && after >= group.raft.log.baseIndex) {
    const count = Math.min(group.store.appliedIndex - after, CHUNK_ENTRIES_MAX);
    const isDue = count > 0 || performance.now() - sentAt >= IDLE_CHUNK_EVERY_MS;
    if (isDue && !response.writableNeedDrain) {
      const { log } = group.raft;
      let entries: readonly Uint8Array[] = [];
      if (after >= log.unloadedIndex)
        entries = entriesAfter(log, logIndex(after), count, CHUNK_BYTES_MAX);
      else if (count > 0) {
        const range = { first: logIndex(after + 1), entries: count, bytes: CHUNK_BYTES_MAX };
        entries = await unlessClosed(response, (onRead) =>
          ask({ kind: 'read-log', group: group.id, range, onRead }),
        );
        if (entries.length === 0 || !mayGoOn()) break;
      }
      const chunk = Buffer.concat([Buffer.alloc(CHUNK_HEAD_BYTES), ...entries]);
      chunk.writeUInt32LE(chunk.length - CHUNK_HEAD_BYTES);
      response.write(chunk);
      after += entries.length;
      sentAt = performance.now();
      if (after === group.store.appliedIndex) onCurrent();
    }
    if (response.writableNeedDrain) await drained(response);
    else if (after < group.store.appliedIndex) await nextTurn();
    else await sleep(LOOK_EVERY_MS, null, { ref: false });
  }
  response.end();
}

/** A node that stops answers no read, but it closes the response. */
function unlessClosed(
  response: ServerResponse,
  read: (onRead: OnRead) => void,
): Promise<readonly Uint8Array[]> {
  return new Promise((resolve) => {
    const onClose = (): void => resolve([]);
    response.once('close', onClose);
    read((entries) => {
      response.off('close', onClose);
      resolve(entries);
    });
  });
}

const drained = (response: ServerResponse): Promise<unknown> =>
  unlessClosed(response, (end) => response.once('drain', () => end([])));
