/** What the rest of the core may use of messages and the counts of subscribers. */
export { channels, numpat, numsub } from './in-scripts.ts';
export { LONG_CHANNEL } from './publish.ts';
export { COUNTED } from './subscriber-counts.ts';
