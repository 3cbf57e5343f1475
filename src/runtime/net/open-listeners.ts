/** A node's ports, opened for the net that was chosen. */
import dgram from 'node:dgram';
import type { Failure } from '../../base/errors.ts';
import type { NetChoice } from '../native/choice.ts';
import { type NativeListeners, openNativeListeners } from '../native/listeners.ts';
import { type ListenerPorts, type Listeners, openListeners } from './listeners.ts';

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
