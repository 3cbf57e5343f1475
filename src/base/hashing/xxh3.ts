/**
 * XXH3 (Yann Collet) in 64 and 128 bits, with the default secret and the seed 0. Redis' DIGEST and
 * IDMPAUTO use it. Anyone can compute it, so it must not place keys in a table.
 *
 * Big integers do the bounded part. The loop over a long input works on halves of 32 bits.
 */

const SECRET_HEX =
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671f' +
  'cb79e64eccc0e578825ad07dccff7221b8084674f743248ee03590e6813a264c' +
  '3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
  'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364' +
  'eac5ac8334d3ebc3c581a0fffa1363eb170ddd51b7f0da49d316552629d4689e' +
  '2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e';
const SECRET = new DataView(Uint8Array.fromHex(SECRET_HEX).buffer);

const [SMALL_1, SMALL_2, SMALL_3] = [0x9e3779b1n, 0x85ebca77n, 0xc2b2ae3dn];
const PRIME_1 = 0x9e3779b185ebca87n;
const PRIME_2 = 0xc2b2ae3d27d4eb4fn;
const PRIME_3 = 0x165667b19e3779f9n;
const PRIME_4 = 0x85ebca77c2b2ae63n;
const PRIME_5 = 0x27d4eb2f165667c5n;
const MIXER_1 = 0x165667919e3779f9n;
const MIXER_2 = 0x9fb21c651e98df25n;
const FIRST_LANES = [SMALL_3, PRIME_1, PRIME_2, PRIME_3, PRIME_4, SMALL_2, PRIME_5, SMALL_1];
const STRIPE_BYTES = 64;
const BLOCK_STRIPES = 16;
const TWO_32 = 0x1_0000_0000;

type Halves = readonly [low: bigint, high: bigint];

const u64 = (value: bigint): bigint => BigInt.asUintN(64, value);
const long = (view: DataView, at: number): bigint => view.getBigUint64(at, true);
const short = (view: DataView, at: number): bigint => BigInt(view.getUint32(at, true));
const secretPair = (at: number): bigint => long(SECRET, at) ^ long(SECRET, at + 8);
const shifted = (value: bigint, bits: bigint): bigint => u64(value) ^ (u64(value) >> bits);
const folded = (product: bigint): bigint => u64(product) ^ (product >> 64n);
const avalanche = (value: bigint): bigint => shifted(shifted(value, 37n) * MIXER_1, 32n);
const oldAvalanche = (value: bigint): bigint =>
  shifted(shifted(shifted(value, 33n) * PRIME_2, 29n) * PRIME_3, 32n);

export const rotated = (value: bigint, bits: bigint): bigint => folded(value << bits);

function swapped(value: bigint): bigint {
  let result = 0n;
  for (let bits = 0n; bits < 64n; bits += 8n) result = (result << 8n) | ((value >> bits) & 0xffn);
  return result;
}

/** Mixes 16 bytes with as many of the secret. */
const mixed = (view: DataView, at: number, secret: number): bigint =>
  folded((long(view, at) ^ long(SECRET, secret)) * (long(view, at + 8) ^ long(SECRET, secret + 8)));

/** One to three bytes and their number, in 32 bits. */
function packed(bytes: Uint8Array): bigint {
  const { length } = bytes;
  return BigInt(
    (bytes[length - 1]! | (length << 8) | (bytes[0]! << 16) | (bytes[length >> 1]! << 24)) >>> 0,
  );
}

/** The high half of a product of two u32. The double is off by far less than 2³¹. */
const productHigh = (left: number, right: number): number =>
  ((left * right - (Math.imul(left, right) >>> 0)) / TWO_32 + 0.5) >>> 0;

function addStripe(lanes: DataView, view: DataView, from: number, secret: number): void {
  for (let at = 0; at < STRIPE_BYTES; at += 8) {
    const left = (view.getInt32(from + at, true) ^ SECRET.getInt32(secret + at, true)) >>> 0;
    const right =
      (view.getInt32(from + at + 4, true) ^ SECRET.getInt32(secret + at + 4, true)) >>> 0;
    const neighbour = from + (at ^ 8);
    const low =
      lanes.getUint32(at, true) + view.getUint32(neighbour, true) + (Math.imul(left, right) >>> 0);
    const high = lanes.getUint32(at + 4, true) + view.getUint32(neighbour + 4, true);
    lanes.setUint32(at, low, true);
    lanes.setUint32(at + 4, high + productHigh(left, right) + Math.floor(low / TWO_32), true);
  }
}

function scramble(lanes: DataView): void {
  const factor = Number(SMALL_1);
  for (let at = 0; at < STRIPE_BYTES; at += 8) {
    const top = lanes.getInt32(at + 4, true);
    const low = (lanes.getInt32(at, true) ^ (top >>> 15) ^ SECRET.getInt32(128 + at, true)) >>> 0;
    const high = top ^ SECRET.getInt32(132 + at, true);
    lanes.setInt32(at, Math.imul(low, factor), true);
    lanes.setInt32(at + 4, Math.imul(high, factor) + productHigh(low, factor), true);
  }
}

/** The eight accumulators after an input of more than 240 bytes. */
function lanesOf(view: DataView): DataView {
  const lanes = new DataView(new ArrayBuffer(STRIPE_BYTES));
  for (const [n, value] of FIRST_LANES.entries()) lanes.setBigUint64(8 * n, value, true);
  const last = view.byteLength - STRIPE_BYTES;
  for (let stripe = 0; stripe * STRIPE_BYTES < last;) {
    addStripe(lanes, view, stripe * STRIPE_BYTES, 8 * (stripe % BLOCK_STRIPES));
    if (++stripe % BLOCK_STRIPES === 0) scramble(lanes);
  }
  addStripe(lanes, view, last, 121);
  return lanes;
}

const merged = (lanes: DataView, secret: number, start: bigint): bigint =>
  avalanche([0, 16, 32, 48].reduce((sum, at) => sum + mixed(lanes, at, secret + at), start));

export function xxh3(bytes: Uint8Array): bigint {
  const { length } = bytes;
  const [view, size] = [new DataView(bytes.buffer, bytes.byteOffset, length), BigInt(length)];
  if (length === 0) return oldAvalanche(secretPair(56));
  if (length <= 3) return oldAvalanche(packed(bytes) ^ short(SECRET, 0) ^ short(SECRET, 4));
  if (length <= 8) {
    const keyed = (short(view, length - 4) | (short(view, 0) << 32n)) ^ secretPair(8);
    const spread = u64((keyed ^ rotated(keyed, 49n) ^ rotated(keyed, 24n)) * MIXER_2);
    return shifted((spread ^ ((spread >> 35n) + size)) * MIXER_2, 28n);
  }
  if (length <= 16) {
    const [low, high] = [long(view, 0) ^ secretPair(24), long(view, length - 8) ^ secretPair(40)];
    return avalanche(size + swapped(low) + high + folded(low * high));
  }
  let sum = size * PRIME_1;
  if (length > 240) return merged(lanesOf(view), 11, sum);
  if (length <= 128) {
    for (let at = 0; 2 * at < length; at += 16) {
      sum += mixed(view, at, 2 * at) + mixed(view, length - at - 16, 2 * at + 16);
    }
    return avalanche(sum);
  }
  for (let at = 0; at < 128; at += 16) sum += mixed(view, at, at);
  sum = avalanche(sum);
  for (let at = 128; at + 16 <= length; at += 16) sum += mixed(view, at, at - 125);
  return avalanche(sum + mixed(view, length - 16, 119));
}

/** The input must have at least 4 bytes. */
export function xxh128(bytes: Uint8Array): Halves {
  const { length } = bytes;
  const [view, size] = [new DataView(bytes.buffer, bytes.byteOffset, length), BigInt(length)];
  if (length <= 8) {
    const keyed = (short(view, 0) | (short(view, length - 4) << 32n)) ^ secretPair(16);
    const product = keyed * (PRIME_1 + 4n * size);
    const high = u64((product >> 64n) + 2n * product);
    return [shifted(shifted(product ^ (high >> 3n), 35n) * MIXER_2, 28n), avalanche(high)];
  }
  if (length <= 16) {
    const last = long(view, length - 8);
    const product = (long(view, 0) ^ last ^ secretPair(32)) * PRIME_1;
    const keyed = last ^ secretPair(48);
    const high = u64((product >> 64n) + keyed + BigInt.asUintN(32, keyed) * (SMALL_2 - 1n));
    const whole = ((high << 64n) | (u64(product + ((size - 1n) << 54n)) ^ swapped(high))) * PRIME_2;
    return [avalanche(whole), avalanche(whole >> 64n)];
  }
  if (length <= 240) return medium128(view);
  const lanes = lanesOf(view);
  return [merged(lanes, 11, size * PRIME_1), merged(lanes, 117, ~(size * PRIME_2))];
}

function medium128(view: DataView): Halves {
  const length = view.byteLength;
  let [low, high] = [BigInt(length) * PRIME_1, 0n];
  const add = (one: number, other: number, secret: number): void => {
    low = (low + mixed(view, one, secret)) ^ (long(view, other) + long(view, other + 8));
    high = (high + mixed(view, other, secret + 16)) ^ (long(view, one) + long(view, one + 8));
  };
  if (length <= 128) {
    for (let at = 16 * ((length - 1) >> 5); at >= 0; at -= 16) add(at, length - at - 16, 2 * at);
  } else {
    for (let at = 0; at < 128; at += 32) add(at, at + 16, at);
    [low, high] = [avalanche(low), avalanche(high)];
    for (let at = 128; at + 32 <= length; at += 32) add(at, at + 16, at - 125);
    add(length - 16, length - 32, 103);
  }
  const weighted = low * PRIME_1 + high * PRIME_4 + BigInt(length) * PRIME_2;
  return [avalanche(low + high), u64(-avalanche(weighted))];
}
