import type { MessageName } from '../../../src/core/protocol/grpc/messages.ts';

/** A command's result. In a session's cache, `value` is null if it was not kept. */
export interface Answer {
  readonly status: number;
  readonly revision: number;
  readonly value: string | null;
  /** The value is this message of etcd's API, with its fields in order. */
  readonly name?: MessageName;
}

export const answer = (status: number, revision = 0, value = ''): Answer => ({
  status,
  revision,
  value,
});
