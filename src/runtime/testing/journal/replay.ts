/**
 * Replays a recorded run into a fresh node, whose ports return the recorded values.
 *
 * If the node queries its ports at other points than in the recording, the replay stops and reports
 * where it diverged.
 */

import { millis } from '../../../base/units.ts';
import { luaEngine } from '../../../lua/index.ts';
import { NO_ACCESS } from '../../../node/clients/logins.ts';
import type { NodeConfig } from '../../../node/config.ts';
import type { NodePorts } from '../../../node/contract.ts';
import type { Node } from '../../../node/node.ts';
import { snowball } from '../../../stemmers/snowball.ts';
import { JournalReader } from './bytes.ts';
import { readEvent } from './events.ts';
import {
  type Ask,
  decodeConfig,
  JOURNAL_VERSION,
  OutputDigest,
  RECORD,
  tappedPorts,
} from './journal.ts';

export interface Replayed {
  readonly turns: number;
  readonly inputs: number;
  readonly digest: ReturnType<OutputDigest['value']>;
}

/** Thrown where the node diverges from the recording. */
export class Diverged extends Error {
  constructor(position: number, what: string) {
    super(`the replay diverges at byte ${position}: ${what}`);
    this.name = 'Diverged';
  }
}

export function replayJournal(
  journal: Uint8Array,
  newNode: (config: NodeConfig, ports: NodePorts) => Node,
): Replayed {
  const reader = new JournalReader(journal);
  const digest = new OutputDigest();
  const ask: Ask = () => {
    const { position } = reader;
    const kind = reader.isAtEnd ? null : reader.u8();
    if (kind !== RECORD.ANSWER && kind !== RECORD.JSON_ANSWER) {
      throw new Diverged(position, 'the node asks a port, the recorded one did not');
    }
    return kind === RECORD.ANSWER ? reader.number() : JSON.parse(reader.text());
  };
  const node = newNode(readStart(reader), tappedPorts(silentPorts(), ask, digest));
  let turns = 0;
  let inputs = 0;
  while (!reader.isAtEnd) {
    const { position } = reader;
    switch (reader.u8()) {
      case RECORD.INPUT:
        node.input(readEvent(reader));
        inputs++;
        break;
      case RECORD.TURN:
        node.turn(millis(reader.number()), reader.number(), reader.number());
        turns++;
        break;
      case RECORD.SCRAPE:
        node.state.connections.loans.count();
        break;
      default:
        throw new Diverged(position, 'the recorded node asked a port, this one does not');
    }
  }
  return { turns, inputs, digest: digest.value() };
}

function readStart(reader: JournalReader): NodeConfig {
  if (reader.u8() !== RECORD.START) throw new RangeError('this is not a journal');
  const version = reader.u32();
  if (version !== JOURNAL_VERSION) throw new RangeError(`a journal of version ${version}`);
  return decodeConfig(reader.text());
}

/** Ports that discard all output. Their results come from the journal. */
function silentPorts(): NodePorts {
  const nothing = (): void => {};
  const none = (): number => 0;
  return {
    memory: { allocate: (bytes) => new Uint8Array(bytes), keyLookup: null },
    reader: {
      setMandate: nothing,
      takeConfirmed: () => null,
      lend: nothing,
      revoke: nothing,
      closeGate: nothing,
      publish: nothing,
      withdraw: nothing,
      takeCounts: () => null,
      noteFoundKeys: nothing,
      takeFoundKeys: () => null,
    },
    entropy: { word: none },
    access: NO_ACCESS,
    stemmers: snowball,
    scripts: { engine: luaEngine(), log: nothing },
    disk: { submit: nothing, freeBytes: none },
    net: {
      keepsBytes: false,
      sendPeer: nothing,
      sendGossip: nothing,
      send: nothing,
      unsentBytes: none,
      askUnacknowledged: nothing,
      pause: nothing,
      resume: nothing,
      close: nothing,
    },
  };
}
