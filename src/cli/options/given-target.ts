/** The flags with which the user has reached a cluster. The environment needs no repeating. */

import type { Command } from 'commander';
import { type Address, addressText } from '../../client/address.ts';
import type { AdviceTarget } from '../../terminal/advice.ts';

export const ACCESS_HEADING = 'TLS and login at the cluster:';

const isGiven = (command: Command, name: string): boolean =>
  !['default', 'env', undefined].includes(command.getOptionValueSource(name));

function addressesIn(command: Command, name: string): string | null {
  const value: readonly Address[] | string = command.getOptionValue(name);
  return isGiven(command, name) && Array.isArray(value) ? value.map(addressText).join(',') : null;
}

export function givenTarget(command: Command): AdviceTarget {
  const access = command.options.flatMap((option) => {
    const name = option.attributeName();
    if (option.helpGroupHeading !== ACCESS_HEADING || !isGiven(command, name)) return [];
    // A flag without a value is --tls, which `kv import` spells --to-tls.
    return option.required ? [option.long!, `${command.getOptionValue(name)}`] : ['--tls'];
  });
  const to = addressesIn(command, 'nodes') ?? addressesIn(command, 'to');
  return { to, http: addressesIn(command, 'http'), access };
}

/** The first argument of such a command is the URL of a second cluster. */
export const hasTwoClusters = ({ args }: Command): boolean => /^apexs?:\/\//.test(args[0] ?? '');
