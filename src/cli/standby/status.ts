/** `kv standby status`: what a cluster's own nodes know of its source. It needs no importer. */
import { EXIT } from '../../base/exit.ts';
import { fieldsIn } from '../../base/json.ts';
import { type Access, asFailure } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import { HttpCaller } from '../../client/http-caller.ts';
import { secondsText, standbyText, standbyTroubleOf } from '../../operator/standby/view.ts';
import type { ClusterView } from '../../operator/status/types.ts';
import { printFailure } from '../../terminal/output.ts';
import { escapeControls, printableJson } from '../../terminal/quoting.ts';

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
  const { standby, settings } = found;
  const cluster = settings?.clusterName ?? found.nodes.map(({ address }) => address).join(',');
  if (standby === undefined) {
    const detail = `${cluster} runs a version that does not report on a standby`;
    return printFailure({ code: 'WRONG_VERSION', detail });
  }
  const trouble = standby && standbyTroubleOf(standby);
  const ageMs = standby?.reportAgeMs ?? null;
  const lines = [
    `${cluster} ${standby === null ? 'is no standby' : standbyText(standby)}`,
    ...(ageMs === null ? [] : [`its importer reported ${secondsText(ageMs)} ago`]),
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
  if (standby?.phase === 'following' && !standby.takesReports) {
    return printFailure({
      code: 'FEATURE_LEVEL_TOO_LOW',
      detail: `${cluster} cannot tell whether its importer runs`,
      remedy: "Read the importer's log until you have raised the standby to feature level 6.",
    });
  }
  return standby === null || standby.lagMs === null ? EXIT.CLUSTER_UNHEALTHY : EXIT.OK;
}

function viewIn(body: string): ClusterView | null {
  const found = fieldsIn(body) as ClusterView | null;
  return Array.isArray(found?.nodes) ? found : null;
}
