/** Chooses between the native helper and plain Node, for a node's disk and for its sockets. */
import { availableParallelism } from 'node:os';
import type { Failure } from '../../base/errors.ts';
import {
  type Choice,
  chooseImplementation,
  chooseNet,
  type NetChoice,
} from '../../runtime/native/choice.ts';
import { loadAddon, loadAddonWithTls } from '../../runtime/native/load.ts';
import type { ServeFlags } from './flags.ts';

export function chooseImplementations(
  flags: ServeFlags,
): { disk: Choice; net: NetChoice } | Failure {
  const disk = chooseImplementation('--disk', flags.disk);
  if ('code' in disk) return disk;
  const load = flags.tls === null ? loadAddon : loadAddonWithTls;
  const net = chooseNet(flags.net, flags.netThread, availableParallelism(), load);
  return 'code' in net ? net : { disk, net };
}
