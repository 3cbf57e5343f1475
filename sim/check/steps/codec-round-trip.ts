/**
 * Encoding and decoding an outgoing message yields the same message.
 *
 * No other step check notices a field that the codec loses, because sender and receiver each act
 * correctly on what they see. Appends and their replies are frequent, so they are sampled.
 */
import { encodeMessage, MESSAGE_TYPE, readMessage } from '../../../src/core/raft/codec.ts';
import type { Message } from '../../../src/core/raft/message.ts';
import { violate } from '../online/violate.ts';
import type { Step } from './step.ts';

const SAMPLE_INTERVAL = 64;

export class CodecCheck {
  #messages = 0;

  check({ raft, messages }: Step): void {
    for (const message of messages) {
      const isCommon = message.type === 'append' || message.type === 'append-reply';
      if (isCommon && ++this.#messages % SAMPLE_INTERVAL > 0) continue;
      checkRoundTrip(message, raft.config.group);
    }
  }
}

function checkRoundTrip(message: Message, group: Step['raft']['config']['group']): void {
  const { type, from, to } = message;
  const bytes = encodeMessage(message);
  const range = { at: 0, end: bytes.length };
  const decoded = readMessage(MESSAGE_TYPE[type], { from, to, group }, bytes, range);
  if (decoded === null) violate('liveness', `${type} cannot be decoded`);
  for (const [name, value] of Object.entries(message)) {
    const other = decoded[name as keyof Message];
    if (typeof value === 'object' || other === value) continue;
    violate('liveness', `${type} has ${name} ${value}, but decodes to ${other}`);
  }
}
