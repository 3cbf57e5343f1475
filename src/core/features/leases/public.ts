/** What code outside this folder may use of leases. */
export { storedLeaseCells } from './ended-leases.ts';
export { grantOf, revisionIn } from './leases.ts';
