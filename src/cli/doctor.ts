/** `kv doctor`: checks a cluster that runs, or a machine before it joins. Errors exit with 9. */
import { type Command, Option } from 'commander';
import { EXIT } from '../base/exit.ts';
import type { Address } from '../client/address.ts';
import { exitOnClosedStdout, note } from '../terminal/output.ts';
import { examineCluster, judgeCluster, judgeGivenNodes } from './doctor/cluster.ts';
import type { Diagnosis } from './doctor/findings.ts';
import { judgeThisMachine } from './doctor/machine.ts';
import { DOCTOR_FORMS, type DoctorForm, doctorText } from './doctor/text.ts';
import { type AccessFlags, accessOf, TARGET_FLAGS, withAccess } from './options/access-flags.ts';
import { addresses, timeoutOption } from './options/arguments.ts';
import { httpAddressOrExit, nodesOf, withNodes } from './options/http-nodes.ts';
import { addServeFlags, readServeFlags } from './serve/flags.ts';

/** A node waits 8 s for its peers, and may first check a password. */
const TIMEOUT_MS = 20_000;

interface Flags extends AccessFlags {
  readonly output: DoctorForm;
  readonly strict?: true;
  readonly timeout: number;
  readonly nodes?: readonly Address[];
}

export function register(program: Command): void {
  const doctor = program.command('doctor');
  withFlags(withNodes(doctor.command('cluster', { isDefault: true })))
    .description('check every member, and the ports between them (the default)')
    .action((_, flags: Flags, command: Command) => checkCluster(flags, command));
  const machine = addServeFlags(withFlags(doctor.command('machine')))
    .description(
      'check this machine before it runs a node; takes the flags and environment variables of kv serve',
    )
    .option(TARGET_FLAGS, "members' client addresses (default: --join, --peers)", addresses);
  withAccess(machine, ['tls', 'tlsCa', 'tlsCert', 'tlsKey', 'tlsServerName']).action(checkMachine);
}

const withFlags = (command: Command): Command =>
  command
    .option('--strict', 'exit with 9 for warnings too')
    .addOption(timeoutOption(TIMEOUT_MS))
    .addOption(
      new Option('-o, --output <form>', 'output format').choices(DOCTOR_FORMS).default('text'),
    );

async function checkCluster(flags: Flags, command: Command): Promise<void> {
  const [nodes, access] = [nodesOf(command), await accessOf(flags)];
  const found = await examineCluster(nodes, access, flags.timeout);

  const diagnosis = judgeCluster(found);
  await judgeGivenNodes(diagnosis, nodes, access);
  report(diagnosis, found.members, flags);
}

async function checkMachine(flags: Flags, command: Command): Promise<void> {
  const serve = readServeFlags(command);
  for (const warning of serve.sourceWarnings) note(`warning: ${warning}`);
  // The TLS variables are the node's own.
  const { APEX_USER, APEX_PASSWORD, APEX_PASSWORD_FILE } = process.env;
  const { login } = await accessOf(
    { user: flags.user, passwordFile: flags.passwordFile },
    { APEX_USER, APEX_PASSWORD, APEX_PASSWORD_FILE },
  );
  const named = (flags.nodes ?? serve.join).map((one) => ({ ...one, peerPort: one.port }));
  const members = named.length > 0 ? named : serve.peers.filter(({ id }) => id !== serve.id);
  for (const member of members) httpAddressOrExit(member, command);
  const visit = { members, isJoining: serve.join.length > 0, login, timeoutMs: flags.timeout };
  report(await judgeThisMachine(serve, visit), null, flags);
}

function report(diagnosis: Diagnosis, facts: object | null, { output, strict }: Flags): void {
  const isBad = diagnosis.findings.some(({ severity }) => strict || severity === 'error');
  process.exitCode = isBad ? EXIT.CLUSTER_UNHEALTHY : EXIT.OK;
  exitOnClosedStdout(process.exitCode);
  process.stdout.write(doctorText(diagnosis, facts, output));
}
