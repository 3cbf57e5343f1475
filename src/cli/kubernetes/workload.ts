/** A release as Kubernetes sees it: the StatefulSet, its pods, their volumes, and the secrets. */
import type { KubernetesApi, Metadata } from './api.ts';
import type { Plan } from './plan.ts';

export interface StatefulSet {
  readonly metadata: Metadata;
  readonly spec: {
    readonly replicas: number;
    readonly volumeClaimTemplates: readonly {
      readonly spec: { readonly resources: { readonly requests: { readonly storage: string } } };
    }[];
  };
  readonly status: { readonly observedGeneration?: number; readonly updateRevision?: string };
}

export interface Pod {
  readonly id: number;
  readonly metadata: Metadata;
  /** The revision of the template from which the pod was made. */
  readonly revision: string | null;
  /** False if the node has no process: the pod is Pending, or waits after a crash. */
  readonly isRunning: boolean;
  readonly isReady: boolean;
  readonly isTerminating: boolean;
}

interface PodJson {
  readonly metadata: Metadata;
  readonly status: {
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
    readonly containerStatuses?: readonly { readonly name: string; readonly state: object }[];
  };
}

export interface Secret {
  readonly metadata: Metadata;
  readonly data?: Readonly<Record<string, string>>;
}

/** Returns the empty string if the secret or its key is missing. */
export const valueIn = (secret: Secret | null, key: string): string =>
  Buffer.from(secret?.data?.[key] ?? '', 'base64').toString();

function podOf({ metadata, status: { conditions = [], containerStatuses = [] } }: PodJson): Pod {
  return {
    id: Number(metadata.labels?.['apps.kubernetes.io/pod-index']),
    metadata,
    revision: metadata.labels?.['controller-revision-hash'] ?? null,
    isRunning: containerStatuses.some(({ name, state }) => name === 'kv' && 'running' in state),
    isReady: conditions.some(({ type, status }) => type === 'Ready' && status === 'True'),
    isTerminating: metadata.deletionTimestamp !== undefined,
  };
}

export class Workload {
  readonly plan: Plan;
  readonly api: KubernetesApi;

  constructor(plan: Plan, api: KubernetesApi) {
    this.plan = plan;
    this.api = api;
  }

  statefulSet(): Promise<StatefulSet | null> {
    return this.api.get(`statefulsets/${this.plan.name}`);
  }

  secret(name: string): Promise<Secret | null> {
    return this.api.get(`secrets/${name}`);
  }

  claim(id: number): Promise<{ readonly metadata: Metadata } | null> {
    return this.api.get(`persistentvolumeclaims/data-${this.plan.name}-${id}`);
  }

  async pods(): Promise<Pod[]> {
    const { name, selector } = this.plan;
    const path = `pods?labelSelector=${encodeURIComponent(selector)}`;
    const { items } = (await this.api.get<{ items: PodJson[] }>(path))!;
    return items.map(podOf).filter(({ id, metadata }) => metadata.name === `${name}-${id}`);
  }

  /** An eviction respects the disruption budget, so it also allows for a drain that runs meanwhile. */
  evict({ metadata: { name, uid } }: Pod): Promise<boolean> {
    return this.api.change('POST', `pods/${name}/eviction`, {
      apiVersion: 'policy/v1',
      kind: 'Eviction',
      metadata: { name },
      deleteOptions: { preconditions: { uid } },
    });
  }

  /** Deletes the pod only if its status has not changed since it was read. */
  deletePod({ metadata: { name, uid, resourceVersion } }: Pod): Promise<boolean> {
    return this.api.change('DELETE', `pods/${name}`, { preconditions: { uid, resourceVersion } });
  }

  /** Kubernetes keeps the claim until its pod has ended. */
  async deleteClaim(id: number): Promise<void> {
    const claim = await this.claim(id);
    if (claim === null) return;
    const { name, uid } = claim.metadata;
    await this.api.change('DELETE', `persistentvolumeclaims/${name}`, { preconditions: { uid } });
  }
}
