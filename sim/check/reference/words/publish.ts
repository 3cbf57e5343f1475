/** The store knows no subscribers, so it counts none. A message takes a revision. */
import { fail, type Rows, type Run } from './row.ts';

const CHANNEL_BYTES_MAX = 8192;

const publish: Run = (draft, channel) => {
  if (channel.length > CHANNEL_BYTES_MAX) {
    fail(`a channel's name cannot be longer than ${CHANNEL_BYTES_MAX} bytes`);
  }
  draft.hasPublished = true;
  return 0;
};

export const PUBLISH_ROWS: Rows = {
  PUBLISH: [3, 'write', publish],
  SPUBLISH: [3, 'write', publish],
};
