/**
 * A *stranger* is a connection that has not logged in, although it must. With the setting
 * `sentinel-without-login` it may find the master and hear of a switch (ADR 0023).
 *
 * 1. It may send the commands with the trait `findsMaster`.
 * 2. It may subscribe only to the names below. So it holds little memory, and a program that has
 *    forgotten its password gets an error for its own channels, and not silence.
 * 3. It receives only the node's announcements, and nothing that a client has published.
 */

import type { Arguments } from '../commands/arguments.ts';
import type { Command } from '../commands/row.ts';
import { PROGRAMS } from '../programs.ts';

const EVENTS =
  '+switch-master +slave +sentinel +sdown -sdown +odown -odown +reboot +failover-end ' +
  '+convert-to-slave +slave-reconf-done +replica-reconf-done';
const TOPICS = new Set([...EVENTS.split(' '), ...PROGRAMS.hearsOfFailovers.patterns]);
const TOPIC_BYTES_MAX = 32;

export const isSentinelTopic = (name: string): boolean => TOPICS.has(name);

export function isOpenToStrangers(command: Command<unknown>, args: Arguments): boolean {
  if (!command.findsMaster) return false;
  for (let word = 1; command.scope !== null && word < args.count; word++) {
    if (args.bytes[word]! > TOPIC_BYTES_MAX || !isSentinelTopic(args.text(word))) return false;
  }
  return true;
}
