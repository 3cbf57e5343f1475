/**
 * Edge-case commands, proposed directly at the leader: every operation,
 * valid and invalid databases and settings, past deadlines, and numbers at the end of their range.
 * Sessions get sequences that are far ahead, repeated or below the floor, and some are closed.
 *
 * They get no replies and use their own keys, so they are not in the history. The comparison with
 * the reference store checks them. They use only sessions that no client owns: those opened here,
 * and those whose client missed the reply.
 */
import { asciiBytes } from '../../../src/base/text.ts';
import type { GroupId } from '../../../src/base/units.ts';
import { encodeCommand, encodeSwap } from '../../../src/core/command.ts';
import { EXPIRY, TX } from '../../../src/core/transaction.ts';
import { encodeTransaction } from '../../../src/core/transaction-objects.ts';
import { CATALOG_GROUP, OPERATION } from '../../../src/core/types.ts';
import type { Group } from '../../../src/node/group.ts';
import { NAMING_RIGHTS, RIGHTS } from '../../check/reference/scripts/family.ts';
import { drawSettings } from '../../faults/random-settings.ts';
import type { Cluster } from '../../run/cluster.ts';
import { recur } from '../../run/recur.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { collidingKeys } from '../draws/colliding-keys.ts';
import { drawCall, encodeCall } from '../draws/random-calls.ts';
import { NO_SCRIPTS, scriptMixOf } from '../draws/random-scripts.ts';
import { drawTransaction } from '../draws/random-transactions.ts';
import { drawDatabase } from '../replies/checked-keys.ts';
import { drawDataGroup, proposeDrawn } from './leader-proposals.ts';
import { encodeSteps } from './raw-commands.ts';

const ROUGH_EVENT = eventKind('rough');
const WRITES_MAX = 400;
const KEYS = 4;
const NO_DATABASE = 16;
const NO_KEY = new Uint8Array(0);
const VALUES = [
  ...['0', '7', '-3', '', 'b', 'bb', 'bbb', '9223372036854775807', '-9223372036854775808', '007'],
  // Larger than the smallest budget for results, and larger than the slots of a slab page.
  ...['x'.repeat(4_200), 'y'.repeat(4_200), 'z'.repeat(17_000)],
];

type Command = Parameters<typeof encodeCommand>[0];

const CALLS = { revisions: new Map<string, number>(), mayFlush: false, isOneGroup: true } as const;
const SCRIPT_INTERVALS_MS = [100, 400];
const SCRIPT_CALLS_MAX = 40;
const CLOSED_PERMILLE = 80;
/** Every fourth run has several bulk writes, each of BULK_SIZE keys. */
const BULK_WRITES = [1, 1, 1, 8];
const BULK_SIZE = 80;
const BULK_KEYS = 600;
const BULK_PERMILLE = 100;
const SETTINGS_PERMILLE = 50;
const CLOSE: Command = { operation: OPERATION.CLOSE_SESSION };

export interface Owners {
  /** Whether a client uses the session, or may be opening it. */
  readonly mayOwn: (session: number) => boolean;
}

export class EdgeCaseCommands {
  readonly #cluster: Cluster;
  readonly #owners: Owners;
  readonly #stream: Stream;
  #count = 0;
  #bulkWritesLeft: number;
  isOver = false;

  constructor(cluster: Cluster, owners: Owners) {
    this.#cluster = cluster;
    this.#owners = owners;
    this.#stream = cluster.world.streams.stream('rough');
    this.#bulkWritesLeft = this.#stream.pick(BULK_WRITES);
  }

  /** Writes about every `meanMs`; never if that is 0. */
  start(meanMs: number): void {
    const { scheduler } = this.#cluster.world;
    recur({ scheduler, kind: ROUGH_EVENT, stream: this.#stream, meanMs }, () => {
      if (this.isOver || this.#count++ >= WRITES_MAX) return 'over';
      this.#write();
      return 'again';
    });
  }

  /** Scripts under any rights, on the keys of the clients that send calls. `haste` multiplies their rate and their number. */
  startScripts(haste = 1): void {
    const { world, config } = this.#cluster;
    const stream = world.streams.stream('scripts');
    const mix = scriptMixOf(config.node.settings);
    const meanMs = mix === NO_SCRIPTS ? 0 : stream.pick(SCRIPT_INTERVALS_MS) / haste;
    const naming = world.streams.stream('command-rules');
    const namingPermille = naming.pick([0, 0, 0, 400]);
    let left = SCRIPT_CALLS_MAX * haste;
    recur({ scheduler: world.scheduler, kind: ROUGH_EVENT, stream, meanMs }, () => {
      if (this.isOver || left === 0) return 'over';
      proposeDrawn(this.#cluster, drawDataGroup(this.#cluster, stream), (_, wall) => {
        left--;
        const prefix = stream.pick(['{a}', '{a}', '{b}']);
        const setting = { ...CALLS, prefix, wall, scripts: { ...mix, permille: 900 } };
        const usual = stream.pick(['', '', ...RIGHTS.keys()]);
        const rights = naming.permille(namingPermille) ? NAMING_RIGHTS : usual;
        const value = encodeCall(drawCall(stream, setting, true), rights);
        return [encodeCommand({ operation: OPERATION.COMMANDS, value })];
      });
      return 'again';
    });
  }

  #write(): void {
    const group = drawDataGroup(this.#cluster, this.#stream);
    const { isTuned } = this.#cluster.config;
    if (isTuned && group !== CATALOG_GROUP && this.#stream.permille(SETTINGS_PERMILLE)) {
      const value = this.#drawSettings(CATALOG_GROUP);
      proposeDrawn(this.#cluster, CATALOG_GROUP, () => [
        encodeCommand({ operation: OPERATION.SETTINGS, value }),
      ]);
      return;
    }
    if (this.#bulkWritesLeft > 0 && this.#stream.permille(BULK_PERMILLE)) {
      this.#bulkWritesLeft--;
      proposeDrawn(this.#cluster, group, (led, wall) => this.#bulkWrite(led, wall));
      return;
    }
    const count = this.#stream.between(1, 3);
    proposeDrawn(this.#cluster, group, (led, wall) =>
      Array.from({ length: count }, () => this.#draw(led, wall)),
    );
  }

  /**
   * Writes enough keys to grow the tables, which shrink when the keys expire. Half of the keys have
   * no deadline. In every second bulk write all keys expire together, which takes several entries
   * and empties shards.
   */
  #bulkWrite({ store: { settings } }: Group, wall: number): Uint8Array[] {
    const stream = this.#stream;
    const end = this.#bulkWritesLeft % 2 === 0 ? wall + stream.between(500, 8_000) : null;
    const close = end === null || settings === null ? null : collidingKeys(settings, BULK_SIZE);
    const steps = Array.from({ length: BULK_SIZE }, (_, at) => {
      const key = close?.[at] ?? asciiBytes(`m${stream.below(BULK_KEYS)}`);
      const value = asciiBytes('v'.repeat(stream.below(20)));
      const deadline = end ?? wall + stream.between(500, 8_000);
      const mayEnd =
        end !== null || stream.permille(500) ? { expiry: EXPIRY.AT, number: deadline } : {};
      return { operation: TX.SET, key, value, ...mayEnd };
    });
    // The same keys and deadlines in two databases make their order of expiry matter.
    return [encodeSteps(steps), encodeSteps(steps.slice(0, BULK_SIZE / 8), drawDatabase(stream))];
  }

  #draw(group: Group, wall: number): Uint8Array {
    const database = this.#stream.permille(30) ? NO_DATABASE : drawDatabase(this.#stream);
    const command = { ...this.#drawOnKey(group.id, wall), database };
    const isOpening = command.operation === OPERATION.OPEN_SESSION;
    if (isOpening || this.#stream.permille(400)) return encodeCommand(command);
    const place = this.#drawPlace(group);
    const isClosing = place.session !== undefined && this.#stream.permille(CLOSED_PERMILLE);
    return encodeCommand({ ...(isClosing ? CLOSE : command), ...place });
  }

  /** A session and a sequence in it. Empty if clients own all sessions. */
  #drawPlace({ store }: Group): Partial<Command> {
    const stream = this.#stream;
    const free = store.sessions.all().filter(({ id }) => !this.#owners.mayOwn(id));
    if (free.length === 0) return {};
    const { id: session, floor, results } = stream.pick(free);
    const held = results.sequences(floor);
    const near = [floor, floor + 1, floor + stream.below(6), Math.max(0, floor - 1)];
    const isRetry = stream.permille(400) && held.length > 0;
    const sequence = stream.pick(isRetry ? held : [...near, floor + 1_023, floor + 1_024]);
    const lowestUnacknowledged = stream.pick([
      0,
      0,
      0,
      0,
      floor,
      sequence,
      floor + stream.below(4),
    ]);
    return { session, sequence, lowestUnacknowledged };
  }

  #drawOnKey(group: GroupId, wall: number): Command {
    const stream = this.#stream;
    const key = asciiBytes(`u${stream.below(KEYS)}`);
    const value = asciiBytes(stream.pick(VALUES));
    const expected = stream.permille(300) ? null : asciiBytes(stream.pick(VALUES));
    const settingsWeight = Number(this.#cluster.config.isTuned);
    switch (stream.weighted([3, 2, 3, 3, 2, 4, 2, 4, 4, settingsWeight])) {
      case 0:
        return { operation: OPERATION.PUT, key, value };
      case 1:
        return { operation: OPERATION.DELETE, key };
      case 2:
        return { operation: OPERATION.COMPARE_AND_SWAP, key, value: encodeSwap(expected, value) };
      case 3:
        return { operation: OPERATION.INCREMENT, key, value };
      case 4:
        return { operation: OPERATION.APPEND, key, value };
      case 5: {
        // The old value makes a large result.
        const number = wall + stream.pick([-50, 0, 1, 20, 100, 1_000, 3_000]);
        const set = { operation: TX.SET, key, value, expiry: EXPIRY.AT, number };
        const payload = encodeTransaction([{ operation: TX.GET, key }, set]);
        return { operation: OPERATION.TRANSACTION, value: payload };
      }
      case 6:
        return { operation: OPERATION.OPEN_SESSION };
      case 7:
        return { operation: OPERATION.TRANSACTION, value: this.#drawTransaction(wall) };
      case 8:
        return { operation: OPERATION.COMMANDS, value: this.#drawCommands(wall) };
      default:
        return { operation: OPERATION.SETTINGS, key: NO_KEY, value: this.#drawSettings(group) };
    }
  }

  /** On the keys of the other commands. Now and then one byte of it is wrong. */
  #drawTransaction(wall: number): Uint8Array {
    const stream = this.#stream;
    const setting = { prefix: 'u', wall, revisions: new Map(), cursor: 0n, mayFlush: null };
    const { commands, conditions } = drawTransaction(
      stream,
      { ...setting, mayRequire: true },
      true,
    );
    const payload = encodeTransaction(commands, conditions);
    // The counts, and the first condition, expiry and flags. Other bytes could select other keys.
    if (stream.permille(100)) payload[stream.pick([3, 7, 9, 10, 11])] = stream.below(8);
    return payload;
  }

  /** The same for commands as words. */
  #drawCommands(wall: number): Uint8Array {
    const stream = this.#stream;
    const setting = { ...CALLS, prefix: 'u', wall, scripts: NO_SCRIPTS };
    const payload = encodeCall(drawCall(stream, setting, stream.permille(800)));
    // The counts, the rights, and the first kind or protocol and its padding.
    if (stream.permille(100)) payload[stream.pick([3, 7, 11, 13, 15])] = stream.below(5);
    return payload;
  }

  #drawSettings(group: GroupId): Uint8Array {
    return drawSettings(this.#stream, this.#cluster.config.node.settings, group);
  }
}
