/** What `import … from 'apex-kv'` gives (docs/develop/testing.md#a-real-node). */
export * from '../clients/js/apex_kv.mjs';
export { type EmbeddedNode, type NodeOptions, startNode } from './embedded/node.ts';
