/** What the uploads of long words need of their node (core/protocol/upload.ts). */

import { putU32, putU32BE, putU64 } from '../../base/bytes.ts';
import { encodeCommand } from '../../core/command.ts';
import { UPLOAD } from '../../core/commands/pieces.ts';
import type { Command } from '../../core/commands/row.ts';
import { Scope } from '../../core/features/eviction/public.ts';
import type { Stager } from '../../core/protocol/upload.ts';
import { maxMemoryShare } from '../../core/settings.ts';
import { CATALOG_GROUP, OPERATION, VALUE_BYTES_MAX } from '../../core/types.ts';
import { ClientRequester } from '../clients/client-requester.ts';
import { findGroup } from '../common.ts';
import { requestOf } from '../group-state/batch.ts';
import { enqueue } from '../requests/queues.ts';
import { NO_OWNER } from '../requests/summary.ts';
import { Errand } from '../spreading/spread.ts';
import type { RoutingView } from './view.ts';

/** Pieces expire this many times `redeliverMs` after the last one of their upload, which is a minute. */
export const IDLE_FACTOR = 6;

export function stagerOf(nodeOf: () => RoutingView & { readonly nonce: number }): Stager {
  let lastNumber = 0;
  return {
    newUpload() {
      const { config, nonce } = nodeOf();
      const upload = new Uint8Array(UPLOAD.BYTES);
      putU32(upload, 0, config.id);
      putU32(upload, 4, nonce);
      putU64(upload, 8, ++lastNumber);
      putU32BE(upload, UPLOAD.IDLE_MS, IDLE_FACTOR * config.redeliverMs);
      return upload;
    },
    groupOf(command, args, isAlone) {
      const { ring, summary } = nodeOf();
      if (ring?.isSplit !== true) return CATALOG_GROUP;
      const { owner, fallback } = summary.readCommand(command as Command, args, ring);
      return owner >= 0 ? owner : isAlone || owner !== NO_OWNER ? fallback : null;
    },
    exceededLimit(group, bytes, string) {
      const settings = findGroup(nodeOf(), CATALOG_GROUP)?.store.settings;
      // Blocks of zeros take no room, so only apply can tell whether a word fits. Without eviction, trying costs no key.
      if (bytes <= VALUE_BYTES_MAX || !settings || settings.named.maxmemoryPolicy === 'noeviction')
        return null;
      const isCached =
        string !== null && new Scope(settings).takesString(string.database, string.key);
      const limits = [
        ['cache-size', isCached ? settings.named.cacheSize : 0],
        ["the group's share of maxmemory", maxMemoryShare(settings, group)],
        ["the group's quota", settings.quotaBytes],
      ] as const;
      const limit = limits.find(([, bytesMax]) => bytesMax > 0 && bytes > bytesMax);
      return limit ? `${limit[0]} is ${limit[1]} bytes, and the value has ${bytes}` : null;
    },
    sendErrand(connection, group, value) {
      const node = nodeOf();
      const route = node.routes[group];
      // A node that still recovers has sent no piece.
      if (route === undefined) return;
      const client = new ClientRequester(node.connections, connection);
      // No read needs this write, and the connection may be lent to the reader by then.
      client.noteEntry = () => {};
      const errand = new Errand(client);
      const request = requestOf(errand, 0, encodeCommand({ operation: OPERATION.COMMANDS, value }));
      // Requests end late in a turn, so the next turn sends this one.
      enqueue(node, route, request, { reasons: [], resume: null, side: null });
    },
  };
}
