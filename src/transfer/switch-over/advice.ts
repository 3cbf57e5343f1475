/** The names of two clusters, and advised command lines with the flags that reach both. None has a secret. */
import type { Access } from '../../client/access.ts';
import { type Address, addressText } from '../../client/address.ts';
import { httpAddressesIn } from '../../client/http.ts';
import type { MovedApi } from '../../core/features/follow/public.ts';
import { withTarget } from '../../terminal/advice.ts';
import { shellWord } from '../../terminal/quoting.ts';

export interface Reach {
  readonly nodes: readonly Address[];
  readonly access: Access;
  /** By default the HTTP ports are the usual ones. */
  readonly http?: readonly Address[];
}

export interface Named {
  /** The name in messages. A cluster is named by its addresses, as `--to` takes them. */
  readonly name: string;
  /** How a cluster is reached. Other kinds of source lack this. */
  readonly reach?: Reach;
  /** For a target: the API that the command moves keys into. */
  readonly api?: MovedApi;
  /** Formats a difference of offsets. By default offsets count bytes. */
  readonly distanceText?: (offsets: number) => string;
}

export interface Wording {
  readonly source: Named;
  readonly target: Named;
  /** The words that start the message when a wait times out. */
  readonly waitFailure?: string;
  /** The sides are not those of the operator's command, so its variables do not fit. */
  readonly isReversed?: boolean;
}

/** Stands for the source in the messages of steps that know only the target. */
export const SOME_SOURCE: Named = { name: 'its source' };

const listText = (nodes: readonly Address[]): string =>
  nodes.map((node) => addressText(node)).join(',');

export const namesOf = (reach: Reach) => ({ name: listText(reach.nodes), reach });

const wordsOf = (flags: Record<string, string | null | undefined>): string[] =>
  Object.entries(flags).flatMap(([flag, value]) => (value ? [flag, value] : []));

function unusualHttpOf({ nodes, http = [] }: Reach): string | null {
  const usual = httpAddressesIn({ addresses: nodes.map(addressText) });
  return listText(http) === listText(usual) ? null : listText(http);
}

function urlOf({ name, reach }: Named): string {
  if (reach === undefined) return 'apex://SOURCE';
  const { tls, login } = reach.access;
  return `${tls === null ? 'apex' : 'apexs'}://${login === null ? '' : `${login.user}@`}${name}`;
}

function sourceFlags({ reach }: Named): string[] {
  const tls = reach?.access.tls;
  return wordsOf({
    '--http': reach && unusualHttpOf(reach),
    '--cacert': tls?.caFile,
    '--cert': tls?.certFile,
    '--key': tls?.keyFile,
    '--sni': tls?.serverName,
  });
}

/** `tlsFlag` turns TLS on where no other flag implies it. */
function targetFlags({ reach }: Named, tlsFlag: string): string[] {
  if (reach === undefined) return [];
  const { tls, login } = reach.access;
  const files = wordsOf({
    '--tls-ca': tls?.caFile,
    '--tls-cert': tls?.certFile,
    '--tls-key': tls?.keyFile,
    '--tls-server-name': tls?.serverName,
  });
  const passwordFile = login !== null && 'passwordFile' in login ? login.passwordFile : null;
  return [
    ...(tls !== null && files.length === 0 ? [tlsFlag] : files),
    ...wordsOf({ '--user': login?.user, '--password-file': passwordFile }),
  ];
}

function passwordsText({ source, target }: Wording): string {
  const places = Object.entries({ APEX_SOURCE_PASSWORD: source, APEX_PASSWORD: target })
    .filter(([, { reach }]) => reach?.access.login)
    .map(([variable, { name }]) => `the password for ${name} in ${variable}`);
  return places.length === 0 ? '' : ` (with ${places.join(', and ')})`;
}

export function commandText(verb: string, wording: Wording, ...flags: string[]): string {
  const { source, target } = wording;
  const toHttp = verb === 'go-back' && target.reach ? unusualHttpOf(target.reach) : null;
  const sides = [urlOf(source), '--to', target.name].map(shellWord);
  const access = [
    ...sourceFlags(source),
    ...wordsOf({ '--to-http': toHttp }),
    ...targetFlags(target, '--to-tls'),
  ];
  const line = ['kv standby', verb, ...sides, ...flags, ...access.map(shellWord)].join(' ');
  return `\`${line}\`${wording.isReversed ? passwordsText(wording) : ''}`;
}

/** Makes the commands that `text` advises reach this one of the two clusters. */
export function adviceAt(cluster: Named, text: string): string {
  const { name, reach } = cluster;
  if (reach === undefined) return text;
  const http = unusualHttpOf(reach) || null;
  return withTarget(text, { to: name, http, access: targetFlags(cluster, '--tls') });
}

export const statusText = (standby: Named): string =>
  `\`kv standby status ${[standby.name, ...targetFlags(standby, '--tls')].map(shellWord).join(' ')}\``;

export const reversed = ({ source, target }: Wording): Wording => ({
  source: target,
  target: source.reach === undefined ? target : source,
  isReversed: true,
});

/** The command that makes the source a standby of the target. */
export const goBackText = (wording: Wording, ...flags: string[]): string =>
  commandText('go-back', reversed(wording), '--save FILE', ...flags);
