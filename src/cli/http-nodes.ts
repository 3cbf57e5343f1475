/** How a command names the nodes that it asks over HTTP: by client address, or with --http. */
import { type Command, Option } from 'commander';
import { type Address, addressText } from '../client/address.ts';
import { addresses } from './arguments.ts';
import { httpAddressOf } from './http-client.ts';

/** The HTTP ports of the cluster that `npm start` boots. */
const DEFAULT_ADDRESSES = '127.0.0.1:9001,127.0.0.1:9002,127.0.0.1:9003';

/** Call it after adding the command's other arguments. */
export function withNodes(command: Command): Command {
  return command
    .argument('[addresses]', 'client addresses, HOST:PORT with commas', addresses)
    .addOption(
      new Option('--http <addresses>', 'HTTP addresses, HOST:PORT with commas: client ports + 2000')
        .argParser(addresses)
        .default(addresses(DEFAULT_ADDRESSES), DEFAULT_ADDRESSES),
    );
}

/** The HTTP addresses that a command `withNodes` was given. */
export function nodesOf(command: Command): readonly Address[] {
  const clients: readonly Address[] | undefined = command.processedArgs.at(-1);
  if (clients === undefined) return command.getOptionValue('http');
  if (command.getOptionValueSource('http') !== 'default') {
    command.error('error: give client addresses or --http, not both. Join addresses with commas.');
  }
  return clients.map((node) => httpAddressOrExit(node, command));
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
