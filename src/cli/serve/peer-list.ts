/**
 * The address list, `--peers "HOST:PORT:ID,…"`.
 *
 * HOST is a name, an IPv4 address or an IPv6 address in brackets. International names are converted
 * to ASCII. PORT is the peer's client port. A peer with `--peer-port` is written
 * `HOST:PORT/PEERPORT:ID`. A node may list itself.
 */
import { domainToASCII } from 'node:url';
import { parseInteger } from '../../base/quantities.ts';
import type { NodeId } from '../../base/units.ts';
import type { MemberAddress } from '../../core/roster/record.ts';
import { ADDRESS_BYTES_MAX } from '../../core/swim/message.ts';

export const NODE_ID_MAX = 65_535;
/** The highest client port whose HTTP port (+ 2000) is valid. */
export const CLIENT_PORT_MAX = 63_535;
export const PORT_MAX = 65_535;

export interface ListedPeer extends MemberAddress {
  readonly id: NodeId;
}

const PEER = /^(?:\[([0-9a-fA-F:.%]+)\]|([^\s:/[\]]+)):(\d+)(?:\/(\d+))?:(\d+)$/;

/** The peers, or an error message. */
export function parsePeers(text: string): readonly ListedPeer[] | string {
  const peers: ListedPeer[] = [];
  for (const part of text.split(',').map((one) => one.trim())) {
    if (part === '') continue;
    const peer = parsePeer(part);
    if (peer === null) return `"${part}" is not HOST:PORT:ID`;
    const twin = peers.find(({ id }) => id === peer.id);
    if (twin !== undefined) return `two peers have the id ${peer.id}`;
    if (peers.some(({ host, port }) => host === peer.host && port === peer.port)) {
      return `two peers have the address ${peer.host}:${peer.port}`;
    }
    peers.push(peer);
  }
  return peers;
}

function parsePeer(text: string): ListedPeer | null {
  const match = PEER.exec(text);
  if (match === null) return null;
  const [, ipv6, name, portText, peerPortText, idText] = match;
  const port = parseInteger(portText!, 1, CLIENT_PORT_MAX);
  const peerPort = parseInteger(peerPortText ?? portText!, 1, PORT_MAX);
  const id = parseInteger(idText!, 1, NODE_ID_MAX);
  if (port === null || peerPort === null || id === null) return null;
  const host = asciiHost(ipv6 ?? name!);
  return host === null ? null : { id: id as NodeId, host, port, peerPort };
}

const HOST_BYTES_MAX = ADDRESS_BYTES_MAX - '[]:65535'.length;

/** The ASCII form of a host name; null if a gossip message cannot carry it. */
export function asciiHost(name: string): string | null {
  const host = /^[!-~]*$/.test(name) ? name : domainToASCII(name);
  const isValid = (host !== '' || name === '') && host.length <= HOST_BYTES_MAX;
  return isValid ? host : null;
}
