/** SHA-1 (FIPS 180-4), by which Redis' protocol names scripts. Without a secret in its input, collisions can be found. */
import { getU32BE, putU32BE, putU64BE, toHex } from './bytes.ts';
import { copyBytes } from './copy.ts';

const BLOCK_BYTES = 64;
const START = [0x6745_2301, 0xefcd_ab89, 0x98ba_dcfe, 0x1032_5476, 0xc3d2_e1f0];

const state = new Int32Array(5);
const schedule = new Int32Array(80);
const tail = new Uint8Array(2 * BLOCK_BYTES);
const digest = new Uint8Array(20);

/** The digest of bytes [from, to), in lower-case hex. */
export function sha1Hex(bytes: Uint8Array, from = 0, to = bytes.length): string {
  state.set(START);
  let at = from;
  for (; at + BLOCK_BYTES <= to; at += BLOCK_BYTES) absorb(bytes, at);
  tail.fill(0);
  copyBytes(tail, 0, bytes, at, to - at);
  tail[to - at] = 0x80;
  const tailBytes = to - at + 9 > BLOCK_BYTES ? 2 * BLOCK_BYTES : BLOCK_BYTES;
  putU64BE(tail, tailBytes - 8, (to - from) * 8);
  for (at = 0; at < tailBytes; at += BLOCK_BYTES) absorb(tail, at);
  for (let word = 0; word < 5; word++) putU32BE(digest, 4 * word, state[word]!);
  return toHex(digest);
}

function absorb(bytes: Uint8Array, at: number): void {
  for (let n = 0; n < 16; n++) schedule[n] = getU32BE(bytes, at + 4 * n);
  for (let n = 16; n < 80; n++) {
    const mixed = schedule[n - 3]! ^ schedule[n - 8]! ^ schedule[n - 14]! ^ schedule[n - 16]!;
    schedule[n] = (mixed << 1) | (mixed >>> 31);
  }
  let a = state[0]!;
  let b = state[1]!;
  let c = state[2]!;
  let d = state[3]!;
  let e = state[4]!;
  for (let n = 0; n < 80; n++) {
    let term: number;
    if (n < 20) term = (((b & c) | (~b & d)) + 0x5a82_7999) | 0;
    else if (n < 40) term = ((b ^ c ^ d) + 0x6ed9_eba1) | 0;
    else if (n < 60) term = (((b & c) | (b & d) | (c & d)) + (0x8f1b_bcdc | 0)) | 0;
    else term = ((b ^ c ^ d) + (0xca62_c1d6 | 0)) | 0;
    const next = (((a << 5) | (a >>> 27)) + term + e + schedule[n]!) | 0;
    e = d;
    d = c;
    c = (b << 30) | (b >>> 2);
    b = a;
    a = next;
  }
  state[0]! += a;
  state[1]! += b;
  state[2]! += c;
  state[3]! += d;
  state[4]! += e;
}
