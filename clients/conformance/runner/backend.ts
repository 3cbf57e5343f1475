/** Three nodes that serve what a script lets through: fake ones, or real processes. */
import type { Request } from './frames.ts';

export const NODES = [0, 1, 2] as const;

/** One connection to a node. */
export interface Link {
  /** Never resolves if the node goes down first. */
  serve(request: Request): Promise<Buffer>;
  close(): void;
}

export interface Backend {
  /** `addresses`: what redirects name for each node. `onDown`: the node ended the connection. */
  connect(node: number, addresses: readonly string[], onDown: () => void): Link;
  leader(): Promise<number>;
  killLeader(): Promise<void>;
  /** Kills all nodes, and starts them so that another one leads. */
  restartWithAnotherLeader(): Promise<void>;
}
