/** How a command names the nodes that it asks over HTTP: by client address, or with --http. */
import { type Command, Option } from 'commander';
import { type Address, addressText } from '../../client/address.ts';
import { httpAddressOf } from '../../client/http.ts';
import { nodesOption, withAccess } from './access-flags.ts';
import { addresses } from './arguments.ts';

/** Call it after adding the command's other arguments. It also adds the flags of TLS and login. */
export function withNodes(command: Command): Command {
  command.argument('[addresses]', "the nodes' client addresses, as for --to", addresses);
  return withNodeFlags(command);
}

/** The same without the argument. */
export function withNodeFlags(command: Command): Command {
  return withAccess(command.addOption(nodesOption()).addOption(httpOption()));
}

/** `purpose` continues the description, after a comma of its own. */
export const httpOption = (purpose = ''): Option =>
  new Option(
    '--http <addresses>',
    `the nodes' HTTP addresses${purpose} (default: client ports + 2000)`,
  ).argParser(addresses);

/** The HTTP addresses that a command `withNodes` was given. */
export function nodesOf(command: Command): readonly Address[] {
  return nodesIn(command, command.processedArgs.at(-1));
}

/** `clients`: the argument, if there is one. */
export function nodesIn(command: Command, clients?: readonly Address[]): readonly Address[] {
  const { nodes, areHttp } = namedNodes(command, clients);
  return areHttp ? nodes : nodes.map((node) => httpAddressOrExit(node, command));
}

/** The addresses as the user has given them, and whether they come from --http. */
export function namedNodes(command: Command, clients?: readonly Address[]) {
  const { http } = command.opts<{ http?: readonly Address[] }>();
  const hasNodes = command.getOptionValueSource('nodes') === 'cli';
  if (http !== undefined && (clients !== undefined || hasNodes)) {
    command.error('error: give client addresses or --http, not both. Join addresses with commas.');
  }
  return { nodes: http ?? givenOnce(command, clients)!, areHttp: http !== undefined };
}

/** The addresses of the argument, or else those of --to. */
export function givenOnce(command: Command, argument: readonly Address[] | undefined) {
  if (argument !== undefined && command.getOptionValueSource('nodes') === 'cli') {
    command.error('error: give the addresses once. Join them with commas.');
  }
  // Advice repeats the addresses as --to.
  if (argument !== undefined) command.setOptionValueWithSource('nodes', argument, 'argument');
  return command.opts<{ nodes?: readonly Address[] }>().nodes;
}

export function httpAddressOrExit(node: Address, command: Command): Address {
  return (
    httpAddressOf(node) ??
    command.error(
      `error: ${addressText(node)} is not a valid client port: port + 2000 is out of range. ` +
        'Use --http to give the HTTP address.',
    )
  );
}
