import { join } from 'node:path';
import { REPOSITORY } from '../harness/programs.ts';

/** `.ci/run` installs Helm 4. The variable names another version. */
export const { HELM = join(REPOSITORY, 'build/helm/bin/helm') } = process.env;
export const CHART = join(REPOSITORY, 'deploy/helm/apex-kv');

/** An object of Kubernetes, or a part of one. */
// biome-ignore lint/suspicious/noExplicitAny: the API server checks these against their schemas
export type Manifest = any;

/** Expands `$(NAME)` and `$$` as a kubelet does. */
export const expand = (text: string, environment: Record<string, string>): string =>
  text.replace(/\$\$|\$\((\w+)\)/g, (all, name) => (name ? (environment[name] ?? all) : '$'));
