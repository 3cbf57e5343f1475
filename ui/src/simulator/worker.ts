/** The only module that loads the simulator. It records one run, away from the page's thread. */
import { record } from './record.ts';
import type { Order } from './recording.ts';

addEventListener('message', ({ data }: MessageEvent<Order>) => {
  postMessage(record(data, (progress) => postMessage(progress)));
});
