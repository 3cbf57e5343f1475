/** Commands that workloads and scenarios propose directly at a leader. */
import { asciiBytes } from '../../../src/base/text.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import { encodeChanges, type SettingChange } from '../../../src/core/settings.ts';
import { EXPIRY, TX } from '../../../src/core/transaction.ts';
import { encodeTransaction, type TxCommand } from '../../../src/core/transaction-objects.ts';
import { OPERATION } from '../../../src/core/types.ts';

export const ALL_DATABASES = asciiBytes('\0all');

export const encodeSteps = (steps: readonly TxCommand[], database = 0): Uint8Array =>
  encodeCommand({ operation: OPERATION.TRANSACTION, database, value: encodeTransaction(steps) });

/** `deadline` is by the clocks. */
export const putUntil = (key: Uint8Array, value: Uint8Array, deadline: number, database = 0) =>
  encodeSteps([{ operation: TX.SET, key, value, expiry: EXPIRY.AT, number: deadline }], database);

export const flushAll = (): Uint8Array =>
  encodeSteps([{ operation: TX.FLUSH, key: ALL_DATABASES }]);

export const encodePut = (key: string, value: Uint8Array): Uint8Array =>
  encodeCommand({ operation: OPERATION.PUT, key: asciiBytes(key), value });

export const encodeSetting = (change: SettingChange): Uint8Array =>
  encodeCommand({ operation: OPERATION.SETTINGS, value: encodeChanges([change]) });
