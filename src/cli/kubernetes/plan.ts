/** The wanted state of a release. `apex-kv.plan` in deploy/helm/apex-kv renders it. */
import { fieldsIn } from '../../base/json.ts';
import { CommandError } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import { type Assignment, findSetting, parseSetting } from '../../core/setting-table.ts';

const FORMAT = 1;
const CLIENT_PORT = 7001;

export interface PlannedUser {
  readonly name: string;
  /** The secret with the keys `username` and `password`. */
  readonly secret: string;
  readonly mayBackUp: boolean;
}

export interface Plan {
  /** The name of the StatefulSet. */
  readonly name: string;
  readonly namespace: string;
  /** The label selector of its pods. */
  readonly selector: string;
  readonly replicas: number;
  readonly volumeBytes: number;
  /** How long a Job waits for one step. */
  readonly waitSeconds: number;
  readonly tls: {
    readonly source: 'generated' | 'existing' | 'cert-manager';
    readonly secret: string;
    readonly hosts: readonly string[];
  };
  readonly admin: { readonly isGenerated: boolean; readonly secret: string; readonly key: string };
  readonly users: readonly PlannedUser[];
  /** The feature level comes first, because other settings may need it. */
  readonly settings: readonly Assignment[];
}

export function parsePlan(text: string): Plan {
  const { format, settings: texts, ...others } = fieldsIn(text) ?? {};
  if (format !== FORMAT) {
    const advice = 'Set hooks.image to an image of the same version as the chart';
    throw new CommandError('BAD_FLAG', `the plan is not JSON of format ${FORMAT}. ${advice}`);
  }
  const rank = ([{ key }]: Assignment): number => Number(key !== 'featureLevel');
  const settings = Object.entries((texts ?? {}) as Record<string, string>)
    .map(assignmentOf)
    .sort((left, right) => rank(left) - rank(right));
  return { ...(others as unknown as Plan), settings };
}

function assignmentOf([name, text]: [string, string]): Assignment {
  const setting = findSetting(name);
  if (setting === null) throw new CommandError('BAD_SETTING', `there is no setting ${name}`);
  const value = parseSetting(setting, text);
  if (value !== null) return [setting, value];
  throw new CommandError('BAD_SETTING', `${name} ${text}: it is ${setting.kind.help}`);
}

/** A pod's ordinal is its node id. */
export const idsOf = ({ replicas }: Pick<Plan, 'replicas'>): number[] =>
  Array.from({ length: replicas }, (_, at) => at + 1);

export const addressOf = ({ name, namespace }: Plan, id: number): Address => ({
  host: `${name}-${id}.${name}-peers.${namespace}.svc`,
  port: CLIENT_PORT,
});
