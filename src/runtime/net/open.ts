/** Opens the net that matches the listeners. */

import type { NativeListeners } from '../native/listeners.ts';
import { NativeNet } from '../native/net.ts';
import type { DaemonNet, DaemonNetOptions } from './contract.ts';
import type { Listeners } from './listeners.ts';
import { PlainNet } from './plain-net.ts';

export function openNet(
  listeners: Listeners | NativeListeners,
  options: DaemonNetOptions,
): DaemonNet {
  if ('poller' in listeners) return new NativeNet({ ...options, listeners });
  return new PlainNet({ ...options, listeners });
}
