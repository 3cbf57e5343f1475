/** What code outside this folder may use of leases. */
export { storedLeaseCells } from './ended-leases.ts';
export { grantOf, LEASE_MS_MAX, revisionIn } from './leases.ts';
