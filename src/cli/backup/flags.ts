/** The flags and choices that `kv backup`, `kv restore` and `kv recover` share. */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { type Archive, endOf } from '../../backup/archive.ts';
import { openFullFile } from '../../backup/encryption/full-file.ts';
import { PLAIN_FLAG } from '../../backup/encryption/plain-guard.ts';
import { BackupError } from '../../backup/failure.ts';
import type { Written } from '../../backup/full.ts';
import { type FullManifest, keysIn, outlineName, timeOfFull } from '../../backup/manifest.ts';
import { CREDENTIAL_SOURCES } from '../../backup/places/credential-source.ts';
import type { Location } from '../../backup/places/place.ts';
import { parseDuration } from '../../base/quantities.ts';
import { countText, type Progress, sizeText } from '../../terminal/progress.ts';
import { escapeControls } from '../../terminal/quoting.ts';
import { type Moment, parseMoment, timeText } from '../../terminal/time.ts';
import { ALLOW_FLAG } from '../../transfer/safety/complete-source.ts';
import { parserOf } from '../options/arguments.ts';

export const PLACE = 'a file, a folder or s3://BUCKET/PREFIX';
const S3_HEADING = 'S3:';

export function withPlaceFlags(command: Command): Command {
  const options = [
    new Option(
      '--s3-endpoint <url>',
      'the URL of the S3 server (env: AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL)',
    ),
    new Option('--s3-region <name>', "the bucket's region (env: AWS_REGION)"),
    new Option(
      '--s3-credentials <source>',
      'where to get the credentials for S3; AWS_ACCESS_KEY_ID, a profile and a web identity are found without this flag (env: APEX_S3_CREDENTIALS)',
    ).choices(CREDENTIAL_SOURCES),
    new Option(
      '--s3-ca <file>',
      'the CA certificate of an S3 server with a private CA (env: AWS_CA_BUNDLE)',
    ),
    new Option(
      '--s3-virtual-hosts',
      'address the bucket as BUCKET.HOST instead of HOST/BUCKET (env: APEX_S3_VIRTUAL_HOSTS)',
    ),
  ];
  for (const option of options) command.addOption(option.helpGroup(S3_HEADING));
  return command;
}

const repeated = (word: string, before: readonly string[] = []): string[] => [...before, word];

export const encryptToOption = (): Option =>
  new Option(
    '--encrypt-to <key>',
    'encrypt to this public key of age, or to those in this file; can be repeated',
  ).argParser(repeated);

export const identityOption = (): Option =>
  new Option(
    '--identity <file>',
    'decrypt with the private keys of age in this file; can be repeated',
  ).argParser(repeated);

export const incompleteOption = (description: string): Option =>
  new Option(ALLOW_FLAG, description);

export const plainOption = (): Option =>
  new Option(PLAIN_FLAG, 'write a plain backup although the place has encrypted ones').conflicts(
    'encryptTo',
  );

export const clusterOption = (): Option =>
  new Option(
    '--cluster <id>',
    'the cluster whose backups to use, if the place has backups of several',
  ).argParser((id) => {
    if (/^[0-9a-f]{1,32}$/i.test(id)) return id;
    throw new InvalidArgumentError('Expected the id that `kv backup list` shows.');
  });

export const moment = parserOf(parseMoment);

/** Says how a time without a zone was read. */
export function msOf(flag: string, { ms, assumedZone }: Moment, progress: Progress): number {
  if (assumedZone !== null)
    progress.say(`${flag} is read in the zone ${assumedZone}: ${timeText(ms)}`);
  return ms;
}

export function spanOption(flags: string, description: string, usual?: string): Option {
  const parse = (text: string): number => {
    const ms = parseDuration(text);
    if (ms !== null && ms >= 100) return ms;
    throw new InvalidArgumentError(
      'Expected a duration such as 5s, 30m, 12h or 7d, at least 100ms.',
    );
  };
  const option = new Option(flags, description).argParser(parse);
  return usual === undefined ? option : option.default(parse(usual), usual);
}

/** The only archive that passes all `preferences`. One that none would pass is ignored. */
export function chooseArchive(
  archives: readonly Archive[],
  ...preferences: ((archive: Archive) => boolean)[]
): Archive {
  const nameless = archives.find(({ id }) => id === '')?.unreadable ?? [];
  let left = archives.filter(({ id }) => id !== '');
  if (left.length === 0) throw nameless[0]!.error;
  for (const prefers of preferences) if (left.some(prefers)) left = left.filter(prefers);
  // A file that cannot be read may be of any cluster.
  if (left.length === 1) return { ...left[0]!, unreadable: [...left[0]!.unreadable, ...nameless] };
  const choices = left.map((it) => `--cluster ${it.id}, which ends at ${timeText(endOf(it))}`);
  throw new BackupError('BACKUP_AMBIGUOUS', `there are several clusters: ${choices.join('; ')}`);
}

/** The name of a new full backup. `usual` is its name in a folder. */
export async function freeName({ place, file }: Location, usual: string, isForced: boolean) {
  const taken = await place.list(file ?? usual);
  if (file === null || isForced || !taken.some(({ name }) => name === file)) return file ?? usual;
  throw new BackupError('BAD_PLACE', `${place.pathOf(file)} exists; --force replaces it`);
}

/** The backup that a new one would replace. Null: there is none, or it is damaged. */
export async function replacedIn(
  { place, file }: Location,
  progress: Progress,
): Promise<FullManifest | 'unread' | null> {
  const old = file === null ? undefined : (await place.list(file)).find((it) => it.name === file);
  if (old === undefined) return null;
  try {
    return (await openFullFile(place, old)).manifest;
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    if (error.code === 'BACKUP_DAMAGED') return null;
    const effect = 'the old file cannot be compared, so any backup with keys replaces it';
    progress.say(escapeControls(`warning: ${effect}: ${error.detail}`));
    return 'unread';
  }
}

/** A plain backup may have replaced an encrypted one, whose outline would make it look encrypted. */
export async function removeOutline({ place, file }: Location): Promise<void> {
  if (file === null) return;
  const name = outlineName(file);
  if ((await place.list(name)).some((it) => it.name === name)) await place.remove(name);
}

export function writtenText(path: string, { manifest, bytes, standby }: Written): string {
  const { incomplete } = manifest;
  const lack = incomplete === undefined ? standby : `incomplete, because ${incomplete}`;
  const content = `${countText(keysIn(manifest), 'key')} as of ${timeText(timeOfFull(manifest))}`;
  return `${path}: ${content}, ${sizeText(bytes)}${lack === null ? '' : `; ${lack}`}`;
}
