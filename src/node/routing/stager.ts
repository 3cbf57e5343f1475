/** What the uploads of long words need of their node (core/protocol/upload.ts). */

import { putU32, putU32BE, putU64 } from '../../base/bytes.ts';
import { encodeCommand } from '../../core/command.ts';
import { UPLOAD } from '../../core/commands/pieces.ts';
import type { Command } from '../../core/commands/row.ts';
import type { Stager } from '../../core/protocol/upload.ts';
import { CATALOG_GROUP, OPERATION } from '../../core/types.ts';
import { ClientRequester } from '../clients/client-requester.ts';
import { requestOf } from '../group-state/batch.ts';
import { enqueue } from '../requests/queues.ts';
import { NO_OWNER } from '../requests/summary.ts';
import { Errand } from '../spreading/spread.ts';
import type { RoutingView } from './view.ts';

/** Pieces expire this many times `redeliverMs` after the last one of their upload, which is a minute. */
export const IDLE_FACTOR = 6;

export function stagerOf(
  nodeOf: () => RoutingView & { readonly nonce: number },
  exceededLimit: Stager['exceededLimit'],
): Stager {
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
    exceededLimit,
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
