/**
 * A backup or a standby's source may hold a key above the limit, which a script stored at feature
 * level 4. No cluster takes a new one, so tools name each such key and go on without it.
 */
import { KEY_BYTES_MAX } from '../core/types.ts';
import { printable } from '../terminal/quoting.ts';

const BYTES_SHOWN = 60;

export const isTooLong = (key: Uint8Array): boolean => key.length > KEY_BYTES_MAX;

export const longKeyText = (key: Uint8Array, database: number): string =>
  `the key that starts with ${printable(key.subarray(0, BYTES_SHOWN))} in database ${database} is left out, ` +
  `because its name has ${key.length} bytes and the limit is ${KEY_BYTES_MAX}. ` +
  'See docs/operate/upgrades.md#keys-above-the-limit';
