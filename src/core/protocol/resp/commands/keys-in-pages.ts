/** KEYS outside MULTI reads page after page, so that other requests run in between. */

import { allowsListing } from '../../../access/check.ts';
import type { Reply } from '../../../commands/replies.ts';
import { RespWriter } from '../../../commands/writer.ts';
import {
  addScan,
  LONG_PATTERN,
  readPage,
  TOO_MANY_KEYS_TEXT,
  writeKeys,
} from '../../../features/keys/public.ts';
import { longReplyText, replyBytesMaxOf } from '../../../settings.ts';
import { PATTERN_BYTES_MAX } from '../../../transaction.ts';
import { refuse } from '../local.ts';
import type { Call, Listing, RespState } from '../state.ts';

export const LISTING_PAGE_KEYS = 4096;
export const LISTING_BYTES_MAX = 64 * 1024 * 1024;

export function startListing(call: Call, state: RespState): Reply {
  if (call.args.bytes[1]! > PATTERN_BYTES_MAX) return LONG_PATTERN;
  const pattern = new Uint8Array(call.args.view(1));
  state.listing = { pattern, cursor: 0, pages: [], keys: 0, bytes: 0 };
  return continueListing(call, state, state.listing);
}

/** Requests the next page. Only the reply to the last page writes anything. */
export function continueListing(call: Call, state: RespState, listing: Listing): Reply {
  if (!allowsListing(state.login.rights, state.database, listing.pattern)) {
    state.listing = null;
    const denied = { denial: 'listing', command: 'keys', name: null } as const;
    return refuse(call, call.accessControl.judge(state.login, denied, 'keys')!);
  }
  addScan(call, listing.cursor, LISTING_PAGE_KEYS, listing.pattern);
  call.blocks = true;
  const { server } = call;
  const usualMax = replyBytesMaxOf({
    featureLevel: server.level(),
    named: server.directory.named(),
  });
  const bytesMax = Math.max(LISTING_BYTES_MAX, usualMax);
  const limit =
    bytesMax === usualMax ? longReplyText(bytesMax) : `its reply may have ${bytesMax} bytes`;
  return (out, rows) => {
    const page = readPage(rows);
    listing.cursor = page.cursor;
    if (page.count > 0 && page.cursor !== 0) listing.pages.push(encodeKeys(page.keys));
    listing.keys += page.count;
    listing.bytes += page.keys.length;
    if (listing.bytes > bytesMax) out.error(`${TOO_MANY_KEYS_TEXT} (${limit})`);
    else if (page.cursor === 0) writeListing(out, listing, page.keys);
    else return;
    state.listing = null;
  };
}

function encodeKeys(keys: Uint8Array): Uint8Array {
  const out = new RespWriter();
  writeKeys(out, keys);
  return out.arena.take().slice();
}

function writeListing(out: RespWriter, { keys, pages }: Listing, lastKeys: Uint8Array): void {
  out.array(keys);
  let at = out.arena.reserve(pages.reduce((bytes, page) => bytes + page.length, 0));
  for (const page of pages) {
    out.arena.bytes.set(page, at);
    at += page.length;
  }
  writeKeys(out, lastKeys);
}
