/** What a kubelet makes of deploy/kubernetes: each pod's variables, names and mounted secrets. */
import assert from 'node:assert/strict';
import { chmodSync, chownSync, copyFileSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parse, parseAllDocuments } from 'yaml';
import { REPOSITORY, succeed } from '../harness/programs.ts';
import type { Spec } from './containers.ts';

const read = (path: string): string => readFileSync(join(REPOSITORY, path), 'utf8');

const { metadata, spec } = parseAllDocuments(read('deploy/kubernetes/apex-kv.yaml'))
  .map((it) => it.toJS())
  .find((it) => it.kind === 'StatefulSet');
const pod = spec.template.spec;
const [container] = pod.containers;

export const PROBED_PATHS: readonly string[] = [
  container.readinessProbe.httpGet.path,
  container.livenessProbe.httpGet.path,
];

/** The lines of the production guide's page on Kubernetes that match. */
export function guideLines(pattern: RegExp): string[] {
  const page = read('docs/operate/kubernetes.md');
  return page.split('\n').filter((line) => pattern.test(line));
}

export function podSpecs(
  settings: Record<string, string> = {},
  mounts = {},
  replicas: number = spec.replicas,
): Spec[] {
  return Array.from({ length: replicas }, (_, at) => {
    const ordinal = `${spec.ordinals.start + at}`;
    const fields: Record<string, string> = {
      "metadata.labels['apps.kubernetes.io/pod-index']": ordinal,
      'metadata.namespace': 'default',
    };
    const environment = { ...settings };
    for (const { name, value, valueFrom } of container.env) {
      const expanded = value?.replace(/\$\((\w+)\)/g, (_: string, it: string) => environment[it]);
      environment[name] = expanded ?? fields[valueFrom.fieldRef.fieldPath];
    }
    const host = `${metadata.name}-${ordinal}.${spec.serviceName}`;
    // The Service leads to a ready pod.
    const hosts = [host, `${host}.default.svc`, ...(at === 0 ? [metadata.name] : [])];
    return { hosts, environment, args: null, program: container.command, mounts };
  });
}

/** Runs the guide's commands for certificates and the password in `folder`. */
export async function makeSecretFiles(folder: string, kv: string): Promise<void> {
  const commands = guideLines(/^(kv tls |\(umask )/).join('\n');
  await succeed(['bash', '-ec', `cd "$0"; kv() { '${kv}' "$@"; }\n${commands}`, folder]);
}

/** The pods after the guide has created the secrets from the files in `folder`, and the settings. */
export function closedPodSpecs(folder: string, replicas: number): Spec[] {
  const settings = parse(read('deploy/kubernetes/closed/settings.yaml'));
  assert.equal(container.envFrom[0].configMapRef.name, settings.metadata.name);
  const [{ name, projected }] = pod.volumes;
  const volume = join(folder, name);
  mkdirSync(join(volume, '..data'), { recursive: true });
  for (const { secret } of projected.sources) {
    const [line] = guideLines(new RegExp(`^kubectl create secret generic ${secret.name} `));
    for (const [, key, path] of line!.matchAll(/--from-file=(?:(\S+)=)?(\S+)/g)) {
      const file = join('..data', key ?? basename(path!));
      copyFileSync(join(folder, path!), join(volume, file));
      chownSync(join(volume, file), 0, pod.securityContext.fsGroup);
      chmodSync(join(volume, file), projected.defaultMode);
      symlinkSync(file, join(volume, basename(file)));
    }
  }
  const { mountPath } = container.volumeMounts.find((it: { name: string }) => it.name === name);
  return podSpecs(settings.data, { [mountPath]: volume }, replicas);
}
