/** What code outside this folder may use of messages and the counts of subscribers. */
export { channels, numpat, numsub } from './in-scripts.ts';
export { LONG_CHANNEL } from './publish.ts';
export { COUNTED, ROW_HEAD_BYTES, SubscriberCounts } from './subscriber-counts.ts';
