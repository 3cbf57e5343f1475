/** A command that reaches two clusters has other flags for its source. Its errors must name those. */
import { errorRow } from '../../base/errors.ts';
import { CommandError, isDenial } from '../../client/access.ts';

const FLAGS: Readonly<Record<string, string>> = {
  '--tls-ca': '--cacert',
  '--tls-cert': '--cert',
  '--tls-key': '--key',
  '--tls-server-name': '--sni',
};

const REMEDIES: Readonly<Record<string, string>> = {
  TLS_REQUIRED: "Begin the source's URL with apexs://, and give its authority with `--cacert`.",
  AUTH_REQUIRED: "Put USER@ in the source's URL, and the password in APEX_SOURCE_PASSWORD.",
  AUTH_FAILED: "Check the user in the source's URL, and the password in APEX_SOURCE_PASSWORD.",
};

/**
 * Rethrows an error of the source, reworded to name the source's flags. The error keeps its class
 * and its code.
 */
export function throwOfSource(error: unknown): never {
  if (!(error instanceof CommandError)) throw error;
  const { code, detail } = error;
  if (!isDenial(code) && error.code !== 'BAD_FLAG') throw error;
  const own = `at the source: ${detail.replace(/--tls-[a-z-]+/g, (flag) => FLAGS[flag] ?? flag)}`;
  const remedy = REMEDIES[code] ?? errorRow(code).remedy;
  throw Object.assign(error, { detail: own, message: `${code} ${own}`, remedy });
}
