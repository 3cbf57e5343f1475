/** The slot that a key has in Redis Cluster. It says nothing about the key's group. */

export const SLOTS = 16_384;
const OPENING_BRACE = 0x7b;
const CLOSING_BRACE = 0x7d;

/** CRC-16/XMODEM of the key, or of its tag. */
export function slotOf(key: Uint8Array): number {
  const opening = key.indexOf(OPENING_BRACE);
  const closing = opening < 0 ? -1 : key.indexOf(CLOSING_BRACE, opening);
  let crc = 0;
  for (const byte of closing > opening + 1 ? key.subarray(opening + 1, closing) : key) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit++) crc = ((crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff;
  }
  return crc % SLOTS;
}
