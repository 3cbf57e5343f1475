/** What other features and the protocol may use of the blocking pops. */
export { readTimeout } from './timeouts.ts';
