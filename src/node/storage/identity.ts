/** Drives the identity machine, which reads and writes the ids of the data directory. */

import { clearIdentityOut, type IdentityEvent } from '../../core/identity/state.ts';
import { identity } from '../../core/identity/step.ts';
import { failNode } from '../common.ts';
import type { IdentityView, StorageView } from './view.ts';

export function startIdentity(node: StorageView): void {
  const word = (): number => node.ports.entropy.word();
  stepIdentity(node, { kind: 'open', storeWords: [word(), word(), word(), word()] });
}

export function stepIdentity(node: IdentityView, event: IdentityEvent): void {
  const out = node.identityOut;
  clearIdentityOut(out);
  identity.step(node.identity, event, node.now, out);
  node.diskRouter.submit('identity', 0, out.submissions);
  if (out.failed !== null) failNode(node, out.failed);
  if (out.identity !== null) node.storedIdentity = out.identity;
}
