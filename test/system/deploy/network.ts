/** Network namespaces on one bridge. The bridge has a namespace too, so nothing routes outside. */
import { execFileSync } from 'node:child_process';
import type { Fixture } from '../harness/fixture.ts';
import { demandOwnNetwork } from '../harness/own-network.ts';

const ip = (line: string): unknown => execFileSync('ip', line.split(' '));

let networks = 0;

export class Network {
  readonly #switch = `apex-kv-${process.pid}-${++networks}`;
  readonly #namespaces = [this.#switch];

  constructor({ defer }: Fixture) {
    ip(`netns add ${this.#switch}`);
    defer(() => {
      for (const namespace of this.#namespaces) ip(`netns delete ${namespace}`);
    });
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

  /** Gives this process an address in 10.0.0.0/16. */
  join(address: string): void {
    demandOwnNetwork();
    ip(`-n ${this.#switch} link add test up master lan type veth peer eth0 netns ${process.pid}`);
    ip(`address add ${address}/16 dev eth0`);
    ip('link set eth0 up');
  }

  setCable(namespace: string, isPlugged: boolean): void {
    ip(`-n ${namespace} link set eth0 ${isPlugged ? 'up' : 'down'}`);
  }
}
