/**
 * All commands of `kv`. Each is a file in this folder, or `command.ts` in a folder of its own.
 *
 * A row has the command's line of `kv --help`, so that the help loads no command. test/cli/help.test.ts
 * checks each row's usage. The summary is the command's description everywhere, except that `kv serve`
 * runs without this table and so repeats its own.
 */

import type { CommandFile } from './program.ts';

export interface CommandRow {
  /** The command's name, followed by its parameters. */
  readonly usage: string;
  readonly summary: string;
  readonly load: () => Promise<CommandFile>;
}

export const COMMANDS: readonly CommandRow[] = [
  {
    usage: 'serve [options]',
    summary: 'run a node (the default when --id is given)',
    load: () => import('./serve.ts'),
  },
  {
    usage: 'client [options] [addresses] [command...]',
    summary: 'talk to a cluster: a prompt, one command, or a script on standard input',
    load: () => import('./client.ts'),
  },
  {
    usage: 'watch [options] [key]',
    summary: 'print every change of a key, or of the keys with a prefix',
    load: () => import('./watch.ts'),
  },
  {
    usage: 'bench [options] [addresses]',
    summary: "measure a cluster's throughput and latency with pipelined requests",
    load: () => import('./bench.ts'),
  },
  {
    usage: 'range [options] <prefix>',
    summary: 'print keys and values in order; the prefix needs an index (kv index add)',
    load: () => import('./range.ts'),
  },
  {
    usage: 'index',
    summary: 'manage the prefixes whose keys can be read in order',
    load: () => import('./indexes.ts'),
  },
  {
    usage: 'config',
    summary: "show or change the cluster's replicated settings",
    load: () => import('./config.ts'),
  },
  {
    usage: 'import [options] <source>',
    summary:
      'copy the keys of a running Redis or etcd, or of a file in JSON lines, CSV, RDB or AOF',
    load: () => import('./import.ts'),
  },
  {
    usage: 'standby',
    summary: 'keep a second cluster equal to this one, switch over to it, and go back',
    load: () => import('./standby/command.ts'),
  },
  {
    usage: 'backup',
    summary: 'back up a running cluster',
    load: () => import('./backup.ts'),
  },
  {
    usage: 'restore [options] <place>',
    summary: 'fill an empty cluster from a backup, or bring back some keys',
    load: () => import('./restore.ts'),
  },
  {
    usage: 'recover [options] <directories...>',
    summary: 'make a backup from the directories of stopped nodes',
    load: () => import('./recover.ts'),
  },
  {
    usage: 'inspect [options] <directory>',
    summary: "show a stopped node's identity, snapshots and log entries",
    load: () => import('./inspect/command.ts'),
  },
  {
    usage: 'export [options] [file]',
    summary: "write the keys as JSON lines or Redis' RDB, or the strings as CSV",
    load: () => import('./export.ts'),
  },
  {
    usage: 'tls',
    summary: 'make a certificate authority (CA), and issue or revoke certificates',
    load: () => import('./tls.ts'),
  },
  {
    usage: 'user',
    summary: 'manage users and their rights',
    load: () => import('./user.ts'),
  },
  {
    usage: 'audit [options]',
    summary: 'show who changed users, settings or members, flushed, or took a backup',
    load: () => import('./audit.ts'),
  },
  {
    usage: 'member',
    summary: "show or change the cluster's members",
    load: () => import('./member.ts'),
  },
  {
    usage: 'group',
    summary: "show the Raft groups, and control whether a dead node's replicas are replaced",
    load: () => import('./group.ts'),
  },
  {
    usage: 'status [options] [addresses...]',
    summary: "show each member's readiness, role, progress and release",
    load: () => import('./status.ts'),
  },
  {
    usage: 'memory [options] [prefix]',
    summary: 'show which prefixes, types and keys take the memory',
    load: () => import('./memory.ts'),
  },
  {
    usage: 'doctor',
    summary: 'check a running cluster, or a machine before it joins',
    load: () => import('./doctor.ts'),
  },
  {
    usage: 'lock [options] <name> [command...]',
    summary: 'run a program while holding a lock',
    load: () => import('./lock.ts'),
  },
  {
    usage: 'healthcheck [options] [address]',
    summary: 'exit with 0 if the node is ready, with 9 if not',
    load: () => import('./healthcheck.ts'),
  },
  {
    usage: 'kubernetes',
    summary: "run the steps of the Helm chart's Jobs",
    load: () => import('./kubernetes/command.ts'),
  },
  {
    usage: 'sim [args...]',
    summary: 'run the simulator; `kv sim --help` lists its flags',
    load: () => import('./sim.ts'),
  },
  {
    usage: 'test [options]',
    summary: 'self-test of this installation (also: kv --test)',
    load: () => import('./test.ts'),
  },
];

/** These commands describe the others, so they need all of them loaded. */
export const DESCRIBING_COMMANDS: readonly CommandRow[] = [
  {
    usage: 'completion <shell>',
    summary: 'print the completion script for a shell',
    load: () => import('./completion.ts'),
  },
  {
    usage: 'man',
    summary: 'print the manual page; read it with: kv man | man -l -',
    load: () => import('./man.ts'),
  },
];
