/** What the rest of the core may use of leases. */
export { storedLeaseCells } from './ended-leases.ts';
export { revisionIn } from './leases.ts';
