/** Opens a node's listeners, net and disk, on the native helper or on plain Node as was chosen. */
import dgram from 'node:dgram';
import type { Failure } from '../../base/errors.ts';
import type { DaemonDisk, DiskOptions } from '../disk/contract.ts';
import { PlainDisk } from '../disk/plain-disk.ts';
import type { DaemonNet, DaemonNetOptions } from '../net/contract.ts';
import { type ListenerPorts, type Listeners, openListeners } from '../net/listeners.ts';
import { PlainNet } from '../net/plain-net.ts';
import type { Choice, NetChoice } from './choice.ts';
import { NativeDisk } from './disk.ts';
import { type NativeListeners, openNativeListeners } from './listeners.ts';
import { NativeNet } from './net.ts';

/** `::` means all addresses, so on a kernel without IPv6 it means those of IPv4. */
export async function openListenersFor(
  { addon, isThreaded }: NetChoice,
  listen: string,
  wanted: ListenerPorts,
): Promise<Listeners | NativeListeners | Failure> {
  const host = listen === '::' && !(await hasIPv6()) ? '0.0.0.0' : listen;
  if (addon !== null) return openNativeListeners({ binding: addon.net, isThreaded }, host, wanted);
  return openListeners(host, wanted);
}

/** Other errors are left to the listeners, which report them. */
function hasIPv6(): Promise<boolean> {
  const socket = dgram.createSocket('udp6');
  return new Promise<boolean>((resolve) => {
    socket.once('error', ({ code }: NodeJS.ErrnoException) => resolve(code !== 'EAFNOSUPPORT'));
    socket.bind({ port: 0, address: '::', exclusive: true }, () => resolve(true));
  }).finally(() => socket.close());
}

export function openDisk(choice: Choice, options: DiskOptions): DaemonDisk {
  if (choice.implementation === 'native') return new NativeDisk(choice.addon, options);
  return new PlainDisk(options);
}

export function openNet(
  listeners: Listeners | NativeListeners,
  options: DaemonNetOptions,
): DaemonNet {
  if ('poller' in listeners) return new NativeNet({ ...options, listeners });
  return new PlainNet({ ...options, listeners });
}
