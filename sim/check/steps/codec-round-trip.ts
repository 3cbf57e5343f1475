/**
 * What a machine says is what the other one will hear: its bytes make the same message again.
 *
 * Whatever gets lost on the way is missed by nobody. The one says it, and each step is right; the other acts
 * by what it has heard, and that is right, too. Appends and their answers are most of all that is said: of
 * these some are looked at.
 */
import { concatBytes } from '../../../src/base/bytes.ts';
import { encodeMessage, MESSAGE_TYPE, readMessage } from '../../../src/core/raft/codec.ts';
import type { Message } from '../../../src/core/raft/message.ts';
import { violate } from '../online/violate.ts';
import type { Step } from './step.ts';

const LOOK_MESSAGES = 64;

export class WireCheck {
  #messages = 0;

  said({ raft, said }: Step): void {
    for (const message of said) {
      const isCommon = message.type === 'append' || message.type === 'append-reply';
      if (isCommon && ++this.#messages % LOOK_MESSAGES > 0) continue;
      checkHeard(message, raft.config.group);
    }
  }
}

function checkHeard(message: Message, group: Step['raft']['config']['group']): void {
  const { type, from, to } = message;
  const bytes = concatBytes(encodeMessage(message));
  const range = { at: 0, end: bytes.length };
  const heard = readMessage(MESSAGE_TYPE[type], { from, to, group }, bytes, range);
  if (heard === null) violate('liveness', `${type} cannot be read by whom it is for`);
  for (const [name, value] of Object.entries(message)) {
    const other = heard[name as keyof Message];
    if (typeof value === 'object' || other === value) continue;
    violate('liveness', `${type} says ${name} ${value}, and ${other} is heard`);
  }
}
