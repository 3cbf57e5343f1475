/** What `import … from 'apex-kv'` gives (docs/library.md). */
export { type EmbeddedNode, type NodeOptions, startNode } from './embedded/node.ts';
