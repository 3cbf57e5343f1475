/** `kv kubernetes`: what the Helm chart's Jobs run (docs/internals/adr/0101-helm-chart.md). */
import type { Command } from 'commander';
import { type AccessFlags, accessOf, withAccess } from '../options/access-flags.ts';
import { KubernetesApi } from './api.ts';
import { Nodes } from './nodes.ts';
import { type Plan, parsePlan } from './plan.ts';
import { prepare } from './prepare.ts';
import { rollOut } from './roll-out.ts';
import { Workload } from './workload.ts';

export function register(program: Command): void {
  const parent = program.command('kubernetes');
  const add = (name: string, description: string): Command =>
    withAccess(parent.command(name))
      .description(description)
      .argument('<plan>', 'the wanted state, as the JSON that the chart renders');
  add('prepare', 'create missing secrets, check the change, and remove surplus members').action(
    async (text: string, flags: AccessFlags) => {
      const workload = workloadOf(text);
      // The library for certificates is loaded only here.
      const { ensureSecrets } = await import('./secrets.ts');
      await ensureSecrets(workload);
      await prepare(workload, () => nodesOf(workload.plan, flags));
    },
  );
  add('roll-out', 'add members, replace outdated pods one at a time, and apply settings').action(
    async (text: string, flags: AccessFlags) => {
      const workload = workloadOf(text);
      await rollOut(workload, await nodesOf(workload.plan, flags));
    },
  );
}

function workloadOf(text: string): Workload {
  const plan = parsePlan(text);
  return new Workload(plan, new KubernetesApi(plan.namespace));
}

const nodesOf = async (plan: Plan, flags: AccessFlags): Promise<Nodes> =>
  new Nodes(plan, await accessOf(flags));
