/** Writes the keys of snapshots as JSON lines or as CSV. */

import { HOLDINGS } from '../../core/apply/features.ts';
import type { Holding } from '../../core/features/holding.ts';
import type { Account } from '../../transfer/account.ts';
import { partsAround } from '../../transfer/additions.ts';
import { NOT_IN_FORMAT, type TextOutput } from '../../transfer/files/text-output.ts';
import { carriageOf } from '../../transfer/paths.ts';
import { Pauses } from '../../transfer/rdb/pauses.ts';
import { voiceOf } from '../../transfer/talk.ts';
import { partsOf } from '../restore/parts.ts';
import type { ExportFormat } from './snapshots.ts';

export function textFormat(output: TextOutput, account: Account): ExportFormat {
  const pauses = new Pauses();
  const missed = new Set<Holding>();
  return {
    pauses,
    *holdings(snapshot, database) {
      for (const it of HOLDINGS) {
        if (carriageOf(output.path, it) === 'carried') it.lines!.writeGroup?.(snapshot, output);
        if (carriageOf(output.path, it) !== 'gap' || missed.has(it)) continue;
        const items =
          it.rdb?.missing?.(snapshot, database, voiceOf(account)) ?? it.rdb?.additions?.(snapshot);
        if (items?.length === 0) continue;
        missed.add(it);
        output.miss(it, NOT_IN_FORMAT);
      }
      yield;
    },
    *key({ database, key, value, expiresAt }, added, nowMs) {
      const isString = value instanceof Uint8Array;
      const type = isString ? 'string' : (value?.type.name ?? added!.type);
      if (!output.takes(database, key, type)) return;
      const own = isString ? [{ type: 'string', value } as const] : value && partsOf(value, nowMs);
      const [before, after] = partsAround(added);
      for (const parts of [before, own ?? [], after]) {
        for (const part of parts) {
          output.add(database, key, part);
          if (output.isFull) yield;
        }
      }
      output.end(expiresAt);
    },
    take: () => output.take(),
  };
}
