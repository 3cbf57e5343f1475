/** The URL of an etcd. It may name several members. */
import { attempt } from '../../base/attempt.ts';
import { type Address, parseAddresses } from '../../client/address.ts';

export const ETCD_URL_FORM =
  'etcd://[USER[:PASSWORD]@]HOST[:PORT][,HOST[:PORT]…], or etcds:// for TLS';

const URL_PARTS = /^etcd(s?):\/\/(?:([^:]*)(?::(.*))?@)?([^/?#@]+)\/?$/;
const DEFAULT_PORT = 2379;

export interface EtcdUrl {
  readonly members: readonly Address[];
  readonly usesTls: boolean;
  /** The user and the password are empty if the URL has none. */
  readonly user: string;
  readonly password: string;
}

export const isEtcdUrl = (text: string): boolean => /^etcds?:\/\//.test(text);

/** Null: it does not have the form `ETCD_URL_FORM`. */
export function parseEtcdUrl(text: string): EtcdUrl | null {
  const [, secure, user = '', password = '', hosts] = URL_PARTS.exec(text) ?? [];
  if (hosts === undefined) return null;
  const withPorts = hosts.split(',').map((it) => (/:\d+$/.test(it) ? it : `${it}:${DEFAULT_PORT}`));
  const members = parseAddresses(withPorts.join(','));
  if (typeof members === 'string') return null;
  return attempt(() => ({
    members,
    usesTls: secure !== '',
    user: decodeURIComponent(user),
    password: decodeURIComponent(password),
  }));
}

/** Fills in what the URL lacks from etcdctl's variables. ETCDCTL_USER may be `USER:PASSWORD`. */
export function withLoginOf(env: NodeJS.ProcessEnv, url: EtcdUrl): EtcdUrl {
  const { ETCDCTL_USER = '', ETCDCTL_PASSWORD = '' } = env;
  const [name, ...rest] = ETCDCTL_PASSWORD === '' ? ETCDCTL_USER.split(':') : [ETCDCTL_USER];
  const user = url.user || name!;
  const password = url.password || ETCDCTL_PASSWORD || (user === name ? rest.join(':') : '');
  return { ...url, user, password };
}
