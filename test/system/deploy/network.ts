/** Network namespaces on one bridge. The bridge has a namespace too, so nothing routes outside. */
import { execFileSync } from 'node:child_process';

const ip = (line: string): unknown => execFileSync('ip', line.split(' '));

export class Network {
  readonly #switch = `apex-kv-${process.pid}`;
  readonly #namespaces = [this.#switch];

  constructor() {
    ip(`netns add ${this.#switch}`);
    ip(`-n ${this.#switch} link add lan up type bridge`);
  }

  /** Returns the name of a new namespace with this address, in 10.0.0.0/16 or fd00::/64. */
  add(address: string): string {
    const namespace = `${this.#switch}-${address}`;
    const prefix = address.includes(':') ? '64 nodad' : '16';
    ip(`netns add ${namespace}`);
    const port = `port${this.#namespaces.push(namespace)}`;
    ip(`-n ${this.#switch} link add ${port} up master lan type veth peer eth0 netns ${namespace}`);
    ip(`-n ${namespace} address add ${address}/${prefix} dev eth0`);
    ip(`-n ${namespace} link set lo up`);
    this.setCable(namespace, true);
    return namespace;
  }

  setCable(namespace: string, isPlugged: boolean): void {
    ip(`-n ${namespace} link set eth0 ${isPlugged ? 'up' : 'down'}`);
  }

  remove(): void {
    for (const namespace of this.#namespaces.splice(0)) ip(`netns delete ${namespace}`);
  }
}
