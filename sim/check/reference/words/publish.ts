/** Only a script gets a count of subscribers from the store. A message takes a revision. */
import { receiversOf } from '../subscribers.ts';
import { fail, type Rows, type Run } from './row.ts';

const CHANNEL_BYTES_MAX = 8192;

const publish =
  (isShard: boolean): Run =>
  (draft, channel) => {
    if (channel.length > CHANNEL_BYTES_MAX) {
      fail(`a channel's name cannot be longer than ${CHANNEL_BYTES_MAX} bytes`);
    }
    draft.hasPublished = true;
    return draft.isInScript ? receiversOf(draft.request.subscribers, channel, isShard) : 0;
  };

export const PUBLISH_ROWS: Rows = {
  PUBLISH: [3, 'write', publish(false)],
  SPUBLISH: [3, 'write', publish(true)],
};
