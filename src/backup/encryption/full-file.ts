/**
 * An encrypted full backup is one age file around a plain backup. Its *outline* is a small file beside
 * it, with which a command can list, continue and prune an archive without a private key.
 *
 * 1. The outline's plain part has no key name, no value, and no hash with which to test a guess at one.
 * 2. The outline is stored before the backup appears, so a listed backup has it.
 * 3. The backup and a private key are enough for a restore. Without the outline, it is read twice.
 */
import { type Progress, sizeText } from '../../terminal/progress.ts';
import { escapeControls } from '../../terminal/quoting.ts';
import { BackupError, damaged, expecting, removed } from '../failure.ts';
import { BackupFile, manifestAfter, manifestFile } from '../file.ts';
import { type FullManifest, type OutlineManifest, outlineName } from '../manifest.ts';
import type { Place, PlaceFile } from '../places/place.ts';
import { keyFaultOf } from './keys.ts';
import { decrypted, plaintextReader } from './plaintext.ts';

export const AGE_MAGIC = Buffer.from('age-encryption.org/');
/** An age file ends with an authentication tag, which differs between any two files. */
const TAG_BYTES = 16;

/** `place` has recipients, and `manifest` is complete when `plain` ends. Returns the file's size. */
export async function writeEncrypted(
  place: Place,
  name: string,
  plain: AsyncIterable<Uint8Array>,
  manifest: FullManifest,
): Promise<number> {
  const recipients = place.recipients!;
  let [bytes, tag, hasOutline] = [0, Buffer.alloc(0), false];
  async function* chunks() {
    for await (const chunk of recipients.encryptStream(plain)) {
      bytes += chunk.length;
      tag = Buffer.concat([tag, chunk.subarray(-TAG_BYTES)]).subarray(-TAG_BYTES);
      yield chunk;
    }
    const encrypted = await recipients.encrypt(Buffer.from(JSON.stringify(manifest)));
    const outline: OutlineManifest = {
      kind: 'outline',
      cluster: manifest.cluster,
      origin: manifest.origin,
      incomplete: manifest.incomplete,
      recipients: recipients.labels,
      groups: manifest.groups.map(({ group, index, term, time, offset, keys, revision }) => {
        return { group, index, term, time, offset, keys, revision };
      }),
      tag: tag.toString('hex'),
      manifest: encrypted.toBase64(),
    };
    await place.write(outlineName(name), manifestFile(outline));
    hasOutline = true;
  }
  try {
    await place.write(name, chunks());
  } catch (error) {
    // The first error says more than that of the removal.
    if (hasOutline) await place.remove(outlineName(name)).catch(() => null);
    throw error;
  }
  return bytes;
}

/** Opens a plain or an encrypted backup. Throws BACKUP_ENCRYPTED if it has neither outline nor key. */
export async function openFullFile(place: Place, file: PlaceFile, progress?: Progress) {
  const plain = await BackupFile.open(place, file, 'full').catch(expecting('BACKUP_DAMAGED'));
  if (!(plain instanceof BackupError)) return plain;
  if (file.bytes < AGE_MAGIC.length) throw plain;
  const [start, tag] = await Promise.all([
    place.read(file.name, 0, AGE_MAGIC.length),
    place.read(file.name, file.bytes - TAG_BYTES, file.bytes),
  ]);
  const path = place.pathOf(file.name);
  if (start === null || tag === null) throw removed(path);
  if (!start.equals(AGE_MAGIC)) throw plain;
  const outline = await readOutline(place, file).catch(expecting('BACKUP_DAMAGED', 'BACKUP_COLD'));
  const label = `scanning ${escapeControls(file.name)}`;
  const show = (bytes: number) => progress?.show(label, bytes, file.bytes, sizeText);
  const manifest =
    outline instanceof BackupError || outline?.tag !== tag.toString('hex')
      ? await manifestAfter(path, decrypted(place, file, show))
      : await manifestIn(outline, place, path);
  if (manifest.kind !== 'full') throw damaged(path, 'is not a full backup');
  const read = plaintextReader(place, file, manifest.groups.at(-1)!.end);
  return new BackupFile(place, file, manifest, read);
}

/** Null: the backup has none. */
export const readOutline = (place: Place, { name }: PlaceFile): Promise<OutlineManifest | null> =>
  BackupFile.readManifest(place, outlineName(name), 'outline');

/** Without a fitting key the sections and hashes are blank, and `BackupFile.read` refuses. */
async function manifestIn(
  outline: OutlineManifest,
  place: Place,
  path: string,
): Promise<FullManifest> {
  const { cluster, origin, incomplete, recipients } = outline;
  if (keyFaultOf(path, recipients, place.identities) !== null) {
    const groups = outline.groups.map((it) => ({ ...it, hash: '', start: 0, end: 0, sha256: '' }));
    return { kind: 'full', cluster, origin, incomplete, recipients, groups };
  }
  const text = await place.identities!.decrypt(Buffer.from(outline.manifest, 'base64'));
  if (text === null) throw damaged(outlineName(path), 'cannot be decrypted');
  return { ...JSON.parse(`${Buffer.from(text)}`), recipients };
}
