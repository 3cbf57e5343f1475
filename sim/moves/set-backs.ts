/** Puts the clusters of one leg back to earlier copies of their disks (ADR 0076). */
import type { Copy, Site } from './site.ts';
import type { Pair } from './tool.ts';

const DOWN_MS_MAX = 60;
const UNDATED_MAX = 3;

export class SetBacks {
  readonly #pair: Pair;
  /** The copies of each cluster. Some are of a history that it has left since. */
  readonly #copies = new Map<Site, Copy[]>();

  constructor(pair: Pair) {
    this.#pair = pair;
  }

  /** Copies a cluster, or puts it back. `isQuiet` says that no operator's command is running. */
  act(isQuiet: boolean): void {
    const { network, oracle, source, target } = this.#pair;
    const site = network.stream.permille(750) ? source : target;
    if (!this.#mayGoBack(site) || site.isStarting) return;
    const copies = this.#copies.get(site) ?? [];
    if (copies.length === 0 || network.stream.permille(500)) {
      const copy = site.copy();
      if (copy !== null) this.#copies.set(site, [...copies, copy]);
    } else if ((site === source || isQuiet) && network.strikes('set-back', 600)) {
      if (site === source) oracle.settingBack();
      else oracle.wasStandbySetBack = true;
      this.#putBack(site, network.stream.pick(copies));
    }
  }

  /**
   * The source stays as it is once it is to be emptied. The standby does from the first step towards
   * opening it, because a command that is still on its way cannot tell the two states apart.
   */
  #mayGoBack(site: Site): boolean {
    const { oracle, source } = this.#pair;
    const following = site.groups.filter((group) => site.recordOf(group).phase === 'following');
    if (site === source) return following.length === 0;
    return following.length === site.groups.length && !oracle.hasClaim && !oracle.hasPromotionBegun;
  }

  #putBack(site: Site, copy: Copy): void {
    const { network } = this.#pair;
    network.tell(site, () => `is put back to the entries ${copy.map(({ length }) => length)}`);
    site.isStarting = true;
    site.putBack(copy);
    network.after(network.stream.between(1, DOWN_MS_MAX), () => {
      for (const group of site.groups) site.elect(group, network.stream.below(UNDATED_MAX + 1));
      site.isStarting = false;
    });
  }
}
