/** The parts that a standby gets beside its keys and settings: users, indexes, functions and scripts. */

import { getU64BE } from '../../base/bytes.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { indexesOf } from '../../core/features/ranges/key-indexes.ts';
import type { Words } from '../../core/features/replayed/effects.ts';
import { SHA_BYTES } from '../../core/features/scripts/forms.ts';
import { librariesRevision } from '../../core/features/scripts/stored-libraries.ts';
import { knowsStandbys } from '../../core/switch-over/status.ts';
import { CATALOG, CATALOG_GROUP, SCRIPTS } from '../../core/types.ts';
import { adviceAt } from '../../transfer/switch-over/advice.ts';
import {
  type LoadedScript,
  librariesOf,
  recordAt,
  revocationsOf,
  scriptsOf,
  usersInForce,
} from '../contents.ts';
import { haveEtcdRules, usersToSet } from '../restore/users.ts';
import type { Write } from './keys.ts';
import type { MirroredPart, Mirroring, Step } from './mirror.ts';
import { awaitingIn, followUsers, sendRevocation, usersIn } from './users.ts';

/** A script's record starts with its place in the queue. */
const PLACE_BYTES = 8;

export const toAll = (groups: readonly number[], words: Words, database = 0): Write[] =>
  groups.map((group) => [group, database, words]);

const touchesCatalog = (step: Step): boolean => step.kind !== 'round' || step.changed.has(CATALOG);

/** users.ts has the rules. The source's users never let anonymous clients into a closed standby. */
export function mirroredUsers(
  state: StoreState,
  { sink, progress, admit }: Mirroring,
): MirroredPart {
  const { fence } = sink;
  let all: readonly string[] = [];
  let lines: string[] = [];
  let revoked = new Set<string>();
  let sent: string | null = null;
  return {
    async prepare(step) {
      if (!touchesCatalog(step)) return;
      const isFirst = step.kind !== 'round';
      const before = step.kind === 'catch-up' ? ((await awaitingIn(fence)) ?? []) : lines;
      if (isFirst || usersInForce(state).join() !== all.join()) {
        all = usersInForce(state);
        await admit(state);
        await followUsers(sink, { before, after: all }, progress);
        lines = usersToSet(await usersIn(fence), all);
      }
      const getsRoles = haveEtcdRules(lines) && (isFirst || !haveEtcdRules(before));
      if (getsRoles && !knowsStandbys(await fence.status(CATALOG_GROUP))) {
        progress.say(
          adviceAt(
            fence,
            `note: the source has etcd's roles, so ${fence.name} cannot open until you run: kv config set feature-level 6`,
          ),
        );
      }
      const revocations = revocationsOf(state);
      for (const it of revocations)
        if (!revoked.has(it.digest)) await sendRevocation(fence, it, progress);
      revoked = new Set(revocations.map(({ digest }) => digest));
    },
    *writes(step) {
      if (!touchesCatalog(step) || sent === lines.join('\n')) return;
      sent = lines.join('\n');
      yield [CATALOG_GROUP, 0, ['FOLLOW', 'USERS', sent]];
    },
  };
}

/** The standby's own indexes stay, because its readers may need them. */
export function mirroredIndexes(state: StoreState, { sink }: Mirroring): MirroredPart {
  const { groups } = sink.fence;
  const withKeys = groups.length === 1 ? groups : groups.slice(1);
  const declared = () =>
    indexesOf(state).declared.map((it) => `${it.database} ${latin1(it.prefix)}`);
  const prefixIn = (index: string) => latin1Bytes(index.slice(index.indexOf(' ') + 1));
  const change = (verb: string, index: string): Write[] =>
    toAll(withKeys, ['INDEX', verb, prefixIn(index)], Number.parseInt(index, 10));
  let held: string[] = [];
  return {
    *writes(step) {
      if (!touchesCatalog(step)) return;
      const before = held;
      held = declared();
      for (const index of before) if (!held.includes(index)) yield* change('REMOVE', index);
      for (const index of held) if (!before.includes(index)) yield* change('ADD', index);
    },
  };
}

export function mirroredFunctions(state: StoreState, { sink }: Mirroring): MirroredPart {
  let revision = 0;
  return {
    *writes(step) {
      if (!touchesCatalog(step) || revision === librariesRevision(state)) return;
      revision = librariesRevision(state);
      const loads = librariesOf(state).map((source) => ['FUNCTION', 'LOAD', 'REPLACE', source]);
      const flush = step.kind === 'copy' ? [] : [['FUNCTION', 'FLUSH']];
      for (const words of [...flush, ...loads]) yield* toAll(sink.fence.groups, words);
    },
  };
}

/** Every group of the target gets every script, because keys change their groups. */
export function mirroredScripts(state: StoreState, { sink, tails }: Mirroring): MirroredPart {
  const { groups } = sink.fence;
  const load = ({ source, place }: LoadedScript): Write[] =>
    toAll(groups, ['SCRIPT', place === 0 ? 'LOAD' : 'KEEP', source]);
  return {
    *writes(step) {
      if (step.kind !== 'round') return yield* scriptsOf(state).flatMap(load);
      if (step.flushed.has(SCRIPTS)) {
        yield* toAll(groups, ['SCRIPT', 'FLUSH']);
        // The other replicas go on while a part is sent.
        const all = tails.flatMap(({ replica }) => scriptsOf(replica.state));
        return yield* all.flatMap((it) => load({ ...it, source: it.source.slice() }));
      }
      for (const name of step.changed.get(SCRIPTS) ?? []) {
        const record = name.length === SHA_BYTES && recordAt(state, SCRIPTS, latin1Bytes(name));
        if (!record) continue;
        const value = record.bytes.subarray(record.valueAt, record.valueAt + record.valueBytes);
        yield* load({ place: getU64BE(value, 0), source: value.subarray(PLACE_BYTES) });
      }
    },
  };
}
