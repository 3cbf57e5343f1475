/**
 * Plays the kubelet and the cluster's DNS. It runs each scheduled pod's command in a container, with
 * the pod's variables, secrets, volume and token, and reports the result of its readiness probe.
 *
 * It restarts no container, and enforces no limit or NetworkPolicy. An optional secret that is created
 * later appears in its volume, but no mounted file changes.
 */
import { chownSync, copyFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Container, Engine } from '../deploy/containers.ts';
import type { Image } from '../deploy/dockerfile.ts';
import { signalInit } from '../deploy/namespaces.ts';
import { type Api, NAMESPACE, readSecret } from './api.ts';
import { expand, type Manifest } from './chart.ts';

const PASS_EVERY_MS = 500;
const PROBE_EVERY_MS = 1000;
/** The file is rewritten in place at this size, so that no resolver finds it empty. */
const HOSTS_BYTES = 4096;

export interface Running {
  readonly pod: Manifest;
  readonly container: Container;
  exitCode: number | null;
  isReady: boolean;
  /** Its worker is cut off from the API server, so its status stays as it is. */
  isUnreported: boolean;
  stoppingSince: number | null;
  reported: string;
}

const isNode = ({ pod }: Running): boolean => pod.spec.subdomain !== undefined;

export class Kubelet {
  /** Every pod that has run, by its uid. */
  readonly all = new Map<string, Running>();
  /** Each running node that was told to stop, and how many nodes were ready beside it. */
  readonly stops: { readonly name: string; readonly othersReady: number }[] = [];
  readonly #api: Api;
  readonly #engine: Engine;
  readonly #images: ReadonlyMap<string, Image>;
  readonly #folder: string;

  constructor(api: Api, engine: Engine, images: ReadonlyMap<string, Image>, folder: string) {
    this.#api = api;
    this.#engine = engine;
    this.#images = images;
    this.#folder = folder;
    writeFileSync(join(folder, 'hosts'), '');
  }

  /** The latest pod whose name begins with `prefix`. */
  find(prefix: string): Running {
    return [...this.all.values()].findLast(({ pod }) => pod.metadata.name.startsWith(prefix))!;
  }

  nodes(): Running[] {
    return [...this.all.values()].filter((it) => isNode(it) && it.exitCode === null);
  }

  async run(signal: AbortSignal): Promise<void> {
    for (; ; await sleep(PASS_EVERY_MS, null, { signal })) {
      for (const pod of (await this.#api('pods')).items) {
        if (pod.spec.nodeName !== undefined && !signal.aborted) await this.#sync(pod);
      }
      this.#writeHosts();
    }
  }

  async #sync(pod: Manifest): Promise<void> {
    const { name, uid, deletionTimestamp } = pod.metadata;
    const running = this.all.get(uid);
    if (running !== undefined && !running.isUnreported) await this.#report(running);
    if (deletionTimestamp === undefined) {
      if (running === undefined) await this.#start(pod);
      else if (running.exitCode === null) await this.#projectOptional(pod);
    } else if (running?.exitCode === null) this.#stop(running);
    else
      await this.#api(`pods/${name}`, 'DELETE', { gracePeriodSeconds: 0, preconditions: { uid } });
  }

  #stop(running: Running): void {
    const { pod, container, stoppingSince } = running;
    if (stoppingSince === null) {
      running.stoppingSince = performance.now();
      const others = this.nodes().filter((it) => it.isReady && it.stoppingSince === null);
      if (isNode(running)) this.stops.push({ name: pod.metadata.name, othersReady: others.length });
      void signalInit(container, 'SIGTERM');
    } else if (performance.now() - stoppingSince > 1000 * pod.spec.terminationGracePeriodSeconds) {
      void signalInit(container, 'SIGKILL');
    }
  }

  /** A pod whose secret is missing stays Pending. */
  async #start(pod: Manifest): Promise<void> {
    const [{ image, command, args }] = pod.spec.containers;
    const volumes = await this.#mount(pod);
    if (volumes === null) return;
    const environment = await this.#environmentOf(pod);
    this.#engine.image = this.#images.get(image)!;
    const words = [...(command ?? this.#engine.image.entrypoint), ...(args ?? [])];
    const program = words.map((word) => expand(word, environment));
    const spec = { ...volumes, environment, program, args: null };
    const address = `10.0.2.${this.all.size + 1}`;
    const container = this.#engine.start(spec, address, join(this.#folder, 'hosts'));
    const running: Running = {
      pod,
      container,
      exitCode: null,
      isReady: false,
      isUnreported: false,
      stoppingSince: null,
      reported: '',
    };
    this.all.set(pod.metadata.uid, running);
    void container.ended.then((status) => Object.assign(running, { exitCode: status ?? 137 }));
    void this.#probe(running);
  }

  async #environmentOf({ metadata, spec }: Manifest): Promise<Record<string, string>> {
    const [{ env = [], envFrom = [] }] = spec.containers;
    const all: Record<string, string> = {
      // A container runtime sets this for a user who has no home.
      HOME: '/',
      KUBERNETES_SERVICE_HOST: '10.0.0.1',
      KUBERNETES_SERVICE_PORT: '6443',
    };
    for (const it of envFrom) Object.assign(all, await readSecret(this.#api, it.secretRef.name));
    for (const {
      name,
      value,
      valueFrom: { fieldRef = null, secretKeyRef = null } = {},
    } of env as Manifest) {
      if (fieldRef) all[name] = metadata.labels[fieldRef.fieldPath.split("'")[1]];
      else if (!secretKeyRef) all[name] = expand(value, all);
      else all[name] = (await readSecret(this.#api, secretKeyRef.name))![secretKeyRef.key]!;
    }
    return all;
  }

  async #mount({ metadata, spec }: Manifest) {
    const mounts: Record<string, string> = {};
    let volume = this.#makeFolder(metadata.uid, 'scratch');
    for (const { name, mountPath } of spec.containers[0].volumeMounts) {
      const { projected, persistentVolumeClaim, emptyDir } = spec.volumes.find(
        (it: Manifest) => it.name === name,
      );
      // No test here has enough data for scratch files.
      if (emptyDir !== undefined) continue;
      if (projected === undefined) {
        const claim = await this.#api(`persistentvolumeclaims/${persistentVolumeClaim.claimName}`);
        volume = this.#makeFolder(claim.spec.volumeName);
        continue;
      }
      const folder = this.#makeFolder(metadata.uid, name);
      mounts[mountPath] = folder;
      if (!(await this.#project(projected, folder, spec.securityContext.fsGroup))) return null;
    }
    if (spec.automountServiceAccountToken !== false) {
      const answer = await this.#api(
        `serviceaccounts/${spec.serviceAccountName}/token`,
        'POST',
        {},
      );
      if (answer === null) return null;
      const folder = this.#makeFolder(metadata.uid, 'account');
      writeFileSync(join(folder, 'token'), answer.status.token);
      copyFileSync(join(this.#folder, 'certificates/apiserver.crt'), join(folder, 'ca.crt'));
      mounts['/var/run/secrets/kubernetes.io/serviceaccount'] = folder;
    }
    return { mounts, volume };
  }

  async #projectOptional({ metadata, spec }: Manifest): Promise<void> {
    for (const { name, projected } of spec.volumes) {
      if (!projected?.sources.some((it: Manifest) => it.secret.optional)) continue;
      const folder = this.#makeFolder(metadata.uid, name);
      await this.#project(projected, folder, spec.securityContext.fsGroup);
    }
  }

  async #project({ sources, defaultMode }: Manifest, folder: string, group: number) {
    for (const { secret } of sources) {
      const data = await readSecret(this.#api, secret.name);
      if (data === null && !secret.optional) return false;
      for (const { key, path } of data === null ? [] : secret.items) {
        if (existsSync(join(folder, path))) continue;
        writeFileSync(join(folder, path), data![key]!, { mode: defaultMode });
        chownSync(join(folder, path), 0, group);
      }
    }
    return true;
  }

  #makeFolder(...names: string[]): string {
    const path = join(this.#folder, 'volumes', ...names);
    mkdirSync(path, { recursive: true });
    return path;
  }

  async #probe(running: Running): Promise<void> {
    const [{ readinessProbe, ports }] = running.pod.spec.containers;
    running.isReady = readinessProbe === undefined;
    if (running.isReady) return;
    const { httpGet, timeoutSeconds, failureThreshold } = readinessProbe;
    const { containerPort } = ports.find((it: Manifest) => it.name === httpGet.port);
    const url = `http://${running.container.address}:${containerPort}${httpGet.path}`;
    for (let failures = failureThreshold; running.exitCode === null; await sleep(PROBE_EVERY_MS)) {
      const asked = this.#engine.onHost('curl', '-fsm', `${timeoutSeconds}`, url);
      failures = await asked.then(
        () => 0,
        () => failures + 1,
      );
      running.isReady = failures < failureThreshold;
    }
  }

  async #report(running: Running): Promise<void> {
    const { pod, container, exitCode } = running;
    const [{ name, image }] = pod.spec.containers;
    const ready = running.isReady && exitCode === null;
    const isOver = exitCode !== null && pod.spec.restartPolicy === 'Never';
    const state = exitCode === null ? { running: {} } : { running: null, terminated: { exitCode } };
    const status = {
      phase: isOver ? (exitCode === 0 ? 'Succeeded' : 'Failed') : 'Running',
      podIP: container.address,
      conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }],
      containerStatuses: [{ name, image, ready, state }],
    };
    if (running.reported === JSON.stringify(status)) return;
    running.reported = JSON.stringify(status);
    await this.#api(`pods/${pod.metadata.name}/status`, 'PATCH', { status });
  }

  /** The clients' Service leads to the ready pods. */
  #writeHosts(): void {
    const lines = this.nodes().map(({ pod: { spec, metadata }, container, isReady }) => {
      const service = isReady ? metadata.ownerReferences[0].name : '';
      return `${container.address} ${spec.hostname}.${spec.subdomain}.${NAMESPACE}.svc ${service}`;
    });
    const text = ['127.0.0.1 localhost', ...lines].join('\n').padEnd(HOSTS_BYTES, '\n');
    writeFileSync(join(this.#folder, 'hosts'), text, { flag: 'r+' });
  }
}
