/** What `import … from 'apex-kv'` gives (docs/develop/library.md). */
export * from '../clients/js/apex_kv.mjs';
export { type EmbeddedNode, type NodeOptions, startNode } from './embedded/node.ts';
