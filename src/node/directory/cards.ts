/**
 * A card has a node's advertised address and the names that clients of Sentinel have asked it for.
 * Clients subscribe at all Sentinels but tell only one their name, and +switch-master must carry it.
 *
 * A node repeats its card, so none is acknowledged. A node with nothing to tell sends none.
 */

import type { NodeId } from '../../base/units.ts';
import { otherMembers } from '../common.ts';
import { knownLevel } from '../replication/feature-level.ts';
import { DIRECTORY_TYPE, send } from './messages.ts';
import type { DirectoryState } from './state.ts';
import type { DirectoryView } from './view.ts';

const CARD_EVERY_MS = 1000;
const ADDRESS_KEPT_MS = 5 * CARD_EVERY_MS;
const OWN_SERVICES_MAX = 16;
const SERVICES_MAX = 64;
/** Other names get answers too, but no +switch-master. */
const SERVICE = /^[^\n]{1,128}$/;
const ADDRESS = /^[!-~]{1,255}:\d{1,5}$/;

/** Adds the name as the newest. If the set is full, it forgets the name that was used longest ago. */
function remember(names: Set<string>, name: string, countMax: number): void {
  names.delete(name);
  names.add(name);
  if (names.size > countMax) names.delete(names.values().next().value!);
}

export function noteService(directory: DirectoryState, name: string): void {
  if (!SERVICE.test(name)) return;
  if (!directory.ownServices.has(name)) directory.nextCardAt = 0;
  remember(directory.ownServices, name, OWN_SERVICES_MAX);
  remember(directory.services, name, SERVICES_MAX);
}

export function sendCards(node: DirectoryView): void {
  const { directory, config, now } = node;
  if (config.advertised === null && directory.ownServices.size === 0) return;
  if (now < directory.nextCardAt || knownLevel(node) === 0) return;
  directory.nextCardAt = now + CARD_EVERY_MS;
  const text = [config.advertised ?? '', ...directory.ownServices].join('\n');
  for (const member of otherMembers(node)) {
    send(node, member, { type: DIRECTORY_TYPE.CARD, number: 0, text });
  }
}

export function receiveCard({ directory, now }: DirectoryView, from: NodeId, text: string): void {
  const [address = '', ...names] = text.split('\n', 1 + OWN_SERVICES_MAX);
  if (ADDRESS.test(address)) directory.addresses.set(from, { address, at: now });
  else directory.addresses.delete(from);
  for (const name of names)
    if (SERVICE.test(name)) remember(directory.services, name, SERVICES_MAX);
}

/** A node may have restarted without its flag. One that is down keeps its address. */
export function forgetAddresses({ directory, memberWatch, roster, now }: DirectoryView): void {
  for (const [id, known] of directory.addresses) {
    if (!memberWatch.linksUp.has(id) && roster.ids.includes(id)) known.at = now;
    else if (now - known.at > ADDRESS_KEPT_MS) directory.addresses.delete(id);
  }
}
