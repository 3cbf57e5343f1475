/** What the rest of the core may use of held pops. */
export { heldPopsOf } from './draft-pops.ts';
export { HeldKeys } from './held-keys.ts';
