/**
 * A real Kubernetes control plane in a network namespace of its own. It has no kubelet and runs no
 * container: `actAsKubelet` sets the pods' status.
 */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import type { Fixture } from '../harness/fixture.ts';
import { Started } from '../harness/programs.ts';
import { eventually } from '../harness/repeat.ts';
import { Network } from './network.ts';

export const CONTROL_PLANE_NEEDS = [
  ...['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubectl'],
  ...['root', 'ip', 'nsenter'],
];

export interface Pod {
  readonly name: string;
  readonly uid: string;
  readonly image: string;
  /** Null: it is not scheduled. */
  readonly worker: string | null;
  /** What the scheduler says about a pod that fits nowhere. */
  readonly unschedulable: string | null;
  readonly isRunning: boolean;
  readonly isReady: boolean;
  readonly isTerminating: boolean;
}

interface PodJson {
  metadata: { name: string; uid: string; deletionTimestamp?: string };
  spec: { nodeName?: string; containers: { image: string }[] };
  status: {
    phase: string;
    conditions?: { type: string; status: string; reason?: string; message?: string }[];
  };
}

function podOf({ metadata, spec, status: { phase, conditions = [] } }: PodJson): Pod {
  return {
    name: metadata.name,
    uid: metadata.uid,
    image: spec.containers[0]!.image,
    worker: spec.nodeName ?? null,
    unschedulable: conditions.find(({ reason }) => reason === 'Unschedulable')?.message ?? null,
    isRunning: phase === 'Running',
    isReady: conditions.some(({ type, status }) => type === 'Ready' && status === 'True'),
    isTerminating: metadata.deletionTimestamp !== undefined,
  };
}

export class ControlPlane {
  readonly kubeconfig: string;
  readonly network: Network;
  readonly #fixture: Fixture;
  readonly #inside: readonly string[];

  constructor(fixture: Fixture) {
    const { folder } = fixture;
    this.#fixture = fixture;
    this.network = new Network(fixture);
    this.kubeconfig = join(folder, 'kubeconfig');
    const net = `--net=/run/netns/${this.network.add('10.0.0.1')}`;
    const environment = [`HOME=${folder}`, `KUBECONFIG=${this.kubeconfig}`, 'NO_PROXY=*'];
    this.#inside = ['nsenter', net, 'env', ...environment];
  }

  /** Starts a command in the namespace. It is killed when the test ends. */
  start(...command: string[]): Started {
    return this.#fixture.start([...this.#inside, ...command]);
  }

  /** Returns both streams of a command that must succeed. */
  run(...command: string[]): Promise<string> {
    return new Started([...this.#inside, ...command]).succeed();
  }

  kubectl(words: string, ...more: string[]): Promise<string> {
    return this.run('kubectl', ...words.split(' '), ...more);
  }

  /** Returns the file's path. */
  write(name: string, content: string | object): string {
    return this.#fixture.write(
      name,
      typeof content === 'string' ? content : JSON.stringify(content),
    );
  }

  /** `more` names the controllers that are needed beside those of a StatefulSet. */
  async boot(more: readonly string[] = []): Promise<void> {
    const token = randomUUID();
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    const key = this.write('key.pem', `${privateKey.export({ type: 'pkcs1', format: 'pem' })}`);
    const server = { server: 'https://127.0.0.1:6443', 'insecure-skip-tls-verify': true };
    this.write('kubeconfig', {
      clusters: [{ name: 'test', cluster: server }],
      users: [{ name: 'test', user: { token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    });
    this.start('etcd', `--data-dir=${this.#fixture.folder}/etcd`);
    const api = this.start(
      'kube-apiserver',
      ...[
        '--etcd-servers=http://127.0.0.1:2379',
        `--cert-dir=${this.#fixture.folder}/certificates`,
      ],
      ...['--bind-address=0.0.0.0', '--advertise-address=10.0.0.1', '--authorization-mode=RBAC'],
      `--token-auth-file=${this.write('tokens', `${token},test,test,system:masters\n`)}`,
      ...[`--service-account-key-file=${key}`, `--service-account-signing-key-file=${key}`],
      ...['--service-account-issuer=test', '--service-cluster-ip-range=10.96.0.0/24'],
      '--disable-admission-plugins=ServiceAccount,TaintNodesByCondition',
    );
    await eventually(() => this.kubectl('get --raw /readyz')).catch((cause) => {
      throw new Error(`the API server did not start:\n${api.output}`, { cause });
    });
    const common = [`--kubeconfig=${this.kubeconfig}`, '--leader-elect=false', '--secure-port=0'];
    const controllers = 'statefulset,disruption,persistentvolume-binder,garbagecollector';
    this.start('kube-controller-manager', ...common, `--controllers=${[controllers, ...more]}`);
    this.start('kube-scheduler', ...common);
  }

  async addWorker(name: string): Promise<void> {
    const allocatable = { cpu: '4', memory: '16Gi', pods: '10' };
    const metadata = { name, labels: { 'kubernetes.io/hostname': name } };
    await this.#create({ kind: 'Node', metadata, status: { allocatable, capacity: allocatable } });
  }

  /** A volume that every worker can attach. */
  async addVolume(name: string): Promise<void> {
    const csi = { driver: 'test', volumeHandle: name };
    const spec = { capacity: { storage: '8Gi' }, accessModes: ['ReadWriteOnce'], csi };
    await this.#create({ kind: 'PersistentVolume', metadata: { name }, spec });
  }

  /** Sorted by name. */
  async pods(): Promise<Pod[]> {
    return JSON.parse(await this.kubectl('get pods -o json')).items.map(podOf);
  }

  /** One pass: ends the terminating pods, and starts the scheduled ones. Returns what it found. */
  async actAsKubelet(becomesReady: (pod: Pod) => boolean): Promise<Pod[]> {
    const pods = await this.pods();
    for (const pod of pods.filter(({ worker }) => worker !== null)) {
      const isReady = becomesReady(pod);
      if (pod.isTerminating) await this.kubectl(`delete pod ${pod.name} --force --wait=false`);
      else if (!pod.isRunning || pod.isReady !== isReady) await this.#setStatus(pod, isReady);
    }
    return pods;
  }

  async #setStatus({ name }: Pod, isReady: boolean): Promise<void> {
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False' }];
    const status = { phase: 'Running', podIP: `10.0.1.${name.at(-1)}`, conditions };
    await this.kubectl(`patch pod ${name} --subresource=status -p`, JSON.stringify({ status }));
  }

  async #create(object: object): Promise<void> {
    await this.kubectl('create -f', this.write('object.json', { apiVersion: 'v1', ...object }));
  }
}
