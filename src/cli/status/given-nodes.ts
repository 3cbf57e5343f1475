/**
 * Finds the HTTP port behind each address that `kv status` is given.
 *
 * Like every command it takes client addresses. It also takes the HTTP addresses that it prints.
 * Only an answer tells the two apart, so the port + 2000 is asked first, and then the port itself.
 */

import type { Command } from 'commander';
import type { Failure } from '../../base/errors.ts';
import type { Address } from '../../client/address.ts';
import { httpAddressOf } from '../../client/http.ts';
import { namedNodes } from '../options/http-nodes.ts';
import type { GivenNode } from './other-members.ts';

interface Report extends GivenNode {
  readonly denial: Failure | null;
}

const isAnswer = ({ status, denial }: Report): boolean =>
  status.state !== 'unreachable' || denial !== null;

/** Returns one report for each node. `ask` takes an HTTP address. */
export async function askGivenNodes<Found extends Report>(
  command: Command,
  ask: (http: Address) => Promise<Found>,
): Promise<Found[]> {
  const listed: readonly Address[] = command.processedArgs.at(-1);
  const { nodes, areHttp } = namedNodes(command, listed.length === 0 ? undefined : listed);
  if (areHttp) return await Promise.all(nodes.map((node) => ask(node)));
  const attempts = await Promise.all(
    nodes.map(async (node) => {
      const http = httpAddressOf(node);
      const usual = http === null ? null : await ask(http);
      return { usual, itself: usual !== null && isAnswer(usual) ? null : await ask(node) };
    }),
  );
  // A silent address is taken to be of the same sort as those that have answered.
  const seemHttp = attempts.some(({ itself }) => itself !== null && isAnswer(itself));
  const found = attempts.map(({ usual, itself }) =>
    seemHttp ? (itself ?? usual!) : (usual ?? itself!),
  );
  // Advice repeats the addresses, and the other commands take HTTP addresses only as --http.
  if (seemHttp)
    command.setOptionValueWithSource(
      'http',
      found.map(({ http }) => http),
      'argument',
    );
  return found;
}
