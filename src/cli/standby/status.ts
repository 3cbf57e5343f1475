/** `kv standby status`: what a cluster's own nodes know of its source. It needs no importer. */

import { EXIT } from '../../base/exit.ts';
import { type Access, asFailure } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import { HttpCaller } from '../../client/http-caller.ts';
import { secondsText, standbyText, standbyTroubleOf } from '../../operator/standby/view.ts';
import { printFailure } from '../../terminal/output.ts';
import { escapeControls, printableJson } from '../../terminal/quoting.ts';
import { viewIn } from '../status/other-members.ts';

export interface StatusFlags {
  readonly timeout: number;
  readonly output: 'text' | 'json';
}

export const clusterViewAt = (nodes: readonly Address[], access: Access, timeoutMs: number) =>
  new HttpCaller(nodes, { access, timeoutMs })
    .call({ path: '/api/v1/cluster', isRepeatable: true, read: viewIn })
    .catch(asFailure);

/** Returns the exit status. It is 0 only for a standby that has a whole and recent copy. */
export async function showStatus(nodes: readonly Address[], access: Access, flags: StatusFlags) {
  const found = await clusterViewAt(nodes, access, flags.timeout);
  if ('code' in found) return printFailure(found);
  const { standby = null, settings } = found;
  const cluster = settings?.clusterName ?? found.nodes.map(({ address }) => address).join(',');
  const trouble = standby && standbyTroubleOf(standby);
  const ageMs = standby?.reportAgeMs ?? null;
  const lines = [
    `${cluster} ${standby === null ? 'is no standby' : standbyText(standby)}`,
    ...(ageMs === null ? [] : [`its importer reported ${secondsText(ageMs)} ago`]),
    ...(standby?.obstacles ?? []).map(({ text }) => `a switch-over would be refused: ${text}`),
  ];
  const text =
    flags.output === 'json'
      ? printableJson({ cluster, standby, trouble }, 2)
      : lines.map((line) => escapeControls(line)).join('\n');
  process.stdout.write(`${text}\n`);
  if (trouble !== null) {
    const sides = `source ${standby!.source ?? 'unknown'}, standby ${cluster}`;
    return printFailure({ code: trouble.code, detail: `${trouble.detail} (${sides})` });
  }
  return standby === null || standby.lagMs === null ? EXIT.CLUSTER_UNHEALTHY : EXIT.OK;
}
