/**
 * The flags of `kv serve`. One name everywhere: `--wal-dir`, APEX_WAL_DIR, `walDir`.
 * A flag overrides the environment, which overrides the file of `--config`.
 */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { EXIT } from '../../base/exit.ts';
import { exactSizeText, parseSize } from '../../base/quantities.ts';
import type { NodeId } from '../../base/units.ts';
import type { Address } from '../../client/address.ts';
import { SERVED_LEVEL_MIN } from '../../core/capabilities.ts';
import { IDS_MAX } from '../../core/formation/codec.ts';
import { readAddress } from '../../core/roster/record.ts';
import type { SettingValues } from '../../core/setting-table.ts';
import type { AnonymousFrom } from '../../operator/http/origins.ts';
import { LOG_FORMATS, type LogFormat } from '../../runtime/log/formats.ts';
import { MEMORY_LIMIT_BYTES_MIN } from '../../runtime/memory/rule.ts';
import {
  IMPLEMENTATIONS,
  type Implementation,
  NET_THREADS,
  type NetThread,
} from '../../runtime/native/choice.ts';
import { applyFile } from '../configuration/file.ts';
import { DEFAULT_PORT } from '../configuration/own-node.ts';
import { isServiceLink, unknownVariables, variableOf } from '../configuration/variables.ts';
import { integerWithin, parserOf, valueParser } from '../options/arguments.ts';
import type { PasswordFlags } from './admin.ts';
import { zoneOption } from './groups.ts';
import { serveHttpOptions } from './http.ts';
import type { JoinLoginFlags } from './join-logins.ts';
import {
  asciiHost,
  CLIENT_PORT_MAX,
  type ListedPeer,
  NODE_ID_MAX,
  PORT_MAX,
  parsePeers,
} from './peer-list.ts';
import { readServeSettings, serveSettingOptions } from './settings.ts';
import { readServeTls, type ServeTls, serveTlsOptions } from './tls.ts';

const HISTORY_BYTES_MIN = 64 * 1024;

export interface ServeFlags extends PasswordFlags, JoinLoginFlags {
  readonly id: NodeId;
  readonly port: number;
  readonly peers: readonly ListedPeer[];
  /** Empty: the node may form a cluster. */
  readonly join: readonly Address[];
  readonly learner: boolean;
  readonly awaitRestore: boolean;
  readonly raiseLevel: boolean;
  readonly walDir: string;
  readonly debug: boolean;
  readonly listen: string;
  readonly protectedMode: 'on' | 'off';
  readonly advertise: string | null;
  readonly peerPort: number | null;
  /** The settings that were given for a new cluster. */
  readonly settings: SettingValues;
  readonly memoryLimit?: number;
  readonly watchHistory?: number;
  /** These two are for tests, which make nearly every value leave memory. */
  readonly storeMemory?: number;
  readonly coldValueMin?: number;
  readonly logFormat: LogFormat;
  readonly raftTrace: string | null;
  /** Null: native if it is built. */
  readonly disk: Implementation | null;
  readonly net: Implementation | null;
  readonly netThread: NetThread;
  readonly directReads: 'on' | 'off';
  readonly aio: 'on' | 'off';
  readonly syncInTurn: 'on' | 'off';
  readonly tls: ServeTls | null;
  readonly httpUrl?: string;
  readonly httpAnonymous: AnonymousFrom;
  /** Empty, as from a variable without a value: none. */
  readonly zone?: string;
  /** `FILE:LINE` for each flag that took its value from the file. */
  readonly fileOrigins: ReadonlyMap<string, string>;
  /** Warnings of variables that are unknown, or that override the file. */
  readonly sourceWarnings: readonly string[];
}

export function addServeFlags(command: Command): Command {
  for (const option of serveOptions()) {
    // `kv doctor machine` has a --timeout of its own.
    if (command.options.some(({ long }) => long === option.long)) continue;
    const name = variableOf(option.name());
    command.addOption(isServiceLink(name) ? option : option.env(name));
  }
  return command;
}

export function serveOptions(): Option[] {
  return [
    new Option(
      '--config <file>',
      'a YAML file whose keys are these flags; flags and environment variables override it',
    ),
    new Option('--id <n>', `this node's id, 1 to ${NODE_ID_MAX}`)
      .argParser(integerWithin(1, NODE_ID_MAX))
      .default(1),
    new Option('--port <p>', 'client and peer port; gossip at p + 1000, HTTP at p + 2000')
      .argParser(integerWithin(1, CLIENT_PORT_MAX))
      .default(DEFAULT_PORT),
    new Option(
      '--peers <list>',
      'the other nodes, "HOST:PORT:ID,…"; without any, the node forms a cluster of one',
    )
      .argParser(parserOf(parsePeers))
      .default([], 'none'),
    new Option(
      '--join <list>',
      'join the cluster of these members, "HOST:PORT,…", and never form a new one',
    )
      .argParser(seeds)
      .default([], 'none'),
    switchOption(
      '--learner [flag]',
      'join as a learner, which does not vote; needs --join and a certificate that admits this node',
    ),
    new Option('--wal-dir <dir>', 'parent of the data directory apex-<id>').default('.'),
    switchOption('--debug [flag]', 'log debug messages'),
    new Option('--listen <address>', 'the address to listen on')
      .argParser(host)
      .default('127.0.0.1'),
    // Those who know this flag from Redis write `yes` and `no`.
    onOffOption(
      '--protected-mode <mode>',
      'refuse clients at public addresses that have neither a password nor a certificate',
      'on',
    ).argParser((text) => (text === '' || boolean(text) ? 'on' : 'off')),
    new Option('--advertise <host>', 'the name under which clients reach this node').argParser(
      host,
    ),
    new Option('--peer-port <p>', 'a separate port for peers').argParser(
      integerWithin(1, PORT_MAX),
    ),
    ...serveTlsOptions(),
    ...serveHttpOptions(),
    new Option(
      '--admin-password-file <file>',
      'if the cluster needs no login yet, create the user admin with the password in this file, and disable the user default',
    ),
    new Option(
      '--requirepass-file <file>',
      'if the cluster needs no login yet, give the user default the password in this file, or the one in APEX_REQUIREPASS',
    ),
    new Option(
      '--join-user <name>',
      "the admin whose login gets an empty node the secret of its cluster's peers (default: admin)",
    ),
    new Option(
      '--join-password-file <file>',
      'the password of --join-user; without it, the node tries the passwords of the other flags',
    ),
    zoneOption(),
    bareSwitchOption(
      '--await-restore',
      'a new cluster refuses clients until `kv restore` has filled it',
    ),
    bareSwitchOption(
      '--raise-level',
      `raise a cluster below feature level ${SERVED_LEVEL_MIN} to that level; this cannot be undone`,
    ),
    new Option(
      '--memory-limit <size>',
      'the most memory that the node uses (default: that of its container or its machine)',
    ).argParser(sizeFrom(MEMORY_LIMIT_BYTES_MIN)),
    new Option('--store-memory <size>').argParser(sizeFrom(0)).hideHelp(),
    new Option('--cold-value-min <size>').argParser(sizeFrom(1)).hideHelp(),
    new Option(
      '--watch-history <size>',
      'memory for the recent changes that watches resume from; 0 turns watches off (default: 64MiB, or 1/32 of the memory limit if that is less)',
    ).argParser(sizeOrZero),
    new Option('--log-format <format>', 'format of log lines').choices(LOG_FORMATS).default('json'),
    new Option('--raft-trace <file>', 'append Raft events as JSON lines, for an external checker'),
    new Option('--net <kind>', 'network implementation (default: native if it is built)').choices(
      IMPLEMENTATIONS,
    ),
    new Option(
      '--net-thread <when>',
      'run native sockets on a separate thread (auto: with 4 or more cores)',
    )
      .choices(NET_THREADS)
      .default('auto'),
    onOffOption(
      '--direct-reads <mode>',
      'let the native helper answer simple reads from memory',
      'on',
    ),
    new Option('--disk <kind>', 'disk implementation (default: native if it is built)').choices(
      IMPLEMENTATIONS,
    ),
    onOffOption('--aio <mode>', 'let the native disk write the log through Linux AIO', 'on'),
    onOffOption(
      '--sync-in-turn <mode>',
      'let a sole voter, or a follower without clients, wait for quick syncs on its main thread',
      'on',
    ),
    ...serveSettingOptions(),
  ];
}

const onOffOption = (flags: string, description: string, usual: 'on' | 'off'): Option =>
  new Option(flags, description).choices(['on', 'off']).default(usual);

/** It takes a value, so that a variable such as APEX_DEBUG=false is false. */
const switchOption = (flags: string, description: string): Option =>
  new Option(flags, description).argParser(boolean).preset('true').default(false);

/** The help shows its usual form, without a value. */
const bareSwitchOption = (flag: string, description: string): Option =>
  Object.assign(switchOption(`${flag} [flag]`, description), { flags: flag });

/** The parsed flags with the file's values, and with null for those that are not set. */
export function readServeFlags(command: Command): ServeFlags {
  const options = serveOptions();
  const file = applyFile(command, options);
  const unset = { advertise: null, peerPort: null, raftTrace: null, disk: null, net: null };
  const flags = {
    ...unset,
    ...command.opts<ServeFlags>(),
    settings: readServeSettings(command),
    fileOrigins: file.origins,
    sourceWarnings: [...unknownVariables(options.map((it) => it.name())), ...file.warnings],
  };
  const others = flags.peers.filter(({ id }) => id !== flags.id);
  if (others.length >= IDS_MAX) {
    const message = `error: --peers names ${others.length} other nodes; a cluster has ${IDS_MAX} at most`;
    command.error(message, { exitCode: EXIT.USAGE });
  }
  const tls = readServeTls(command, others.length + flags.join.length > 0);
  if (flags.learner && (flags.join.length === 0 || (tls?.mode ?? 'allow') === 'allow')) {
    const message =
      'error: --learner needs --join and --tls require or require-peers. ' +
      'Without them, use `kv member add --learner`';
    command.error(message, { exitCode: EXIT.USAGE });
  }
  return { ...flags, tls };
}

function sizeOrZero(text: string): number {
  const bytes = parseSize(text);
  if (bytes === 0 || (bytes !== null && bytes >= HISTORY_BYTES_MIN)) return bytes;
  throw new InvalidArgumentError('Expected 0, or a size of at least 64KiB.');
}

const sizeFrom = (low: number) =>
  valueParser(`a size of at least ${exactSizeText(low)}`, (text) => {
    const bytes = parseSize(text);
    return bytes !== null && bytes >= low ? bytes : null;
  });

function boolean(text: string): boolean {
  if (['1', 'true', 'yes', 'on'].includes(text)) return true;
  if (['', '0', 'false', 'no', 'off'].includes(text)) return false;
  throw new InvalidArgumentError('Expected true or false.');
}

const host = valueParser('a host name or an address', asciiHost);

function seeds(text: string): readonly Address[] {
  const parts = text.split(',').map((part) => part.trim());
  return parts.flatMap((part) => {
    if (part === '') return [];
    const seed = readAddress(part);
    if (seed === null) throw new InvalidArgumentError(`"${part}" is not HOST:PORT.`);
    return { host: seed.host, port: seed.peerPort };
  });
}
