/** The routes through an export and an import, one for each format. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { until } from '../../../src/runtime/testing/cluster.ts';
import { carriageOf, PATHS, type Path } from '../../../src/transfer/paths.ts';
import type { Generator } from './generators.ts';
import {
  atOneMoment,
  demandNamed,
  demandRefusal,
  demandSuccess,
  gapsIn,
  type Rule,
  ruleOf,
} from './judge.ts';
import { BUSY, type Item, roundDeliveries, SERIALS } from './reading.ts';
import type { Store } from './store.ts';
import { AMPLE_BYTES, type Route, type Trial } from './trial.ts';

interface Format {
  readonly name: 'lines' | 'csv' | 'rdb';
  readonly file: string;
  /** Whether the format has keys of this type. */
  holds(type: string): boolean;
}

const ADVICE = /add (--allow-missing) ([\w,-]+)/;

/** No command reads the messages that a stream remembers for idempotent XADD, and no text file has them. */
export const hasProducers = ({ type, value }: Item): boolean =>
  type === 'stream' && /"pids-tracked",[1-9]/.test(value);

/** Redis 7.2 has no expiry of fields, no released entries and no idempotent XADD. */
const needsRedis8 = ({ type, value }: Item): boolean =>
  (type === 'hash' && value.includes('{"until":')) ||
  (type === 'stream' && /"(nacked-count|idmp-duration)",[1-9]/.test(value));

/** An export that cannot read all keys must fail, and must leave the earlier file. */
async function exportAsReader(trial: Trial, { site }: Store, file: string): Promise<void> {
  const [password, earlier] = [trial.pathOf('password'), readFileSync(file)];
  writeFileSync(password, 'secret');
  await site.client.call('ACL SETUSER reader on nopass ~spread:* +@all -@admin');
  const login = ['--user=reader', '--password-file', password];
  demandRefusal(await trial.kv('export', file, ...login, '--nodes', site.nodes), /keys/);
  assert(earlier.equals(readFileSync(file)), 'A part of the keys has replaced a whole export.');
  trial.notes.limits.add('a user who may not read all keys');
}

/** Exports while clients write. If the source has gaps, it then accepts them as the message advises. */
async function exportAll(trial: Trial, source: Store, rule: Rule, [file, ...flags]: string[]) {
  const earlier = readFileSync(file!);
  const words = ['export', file!, ...flags, '--nodes', source.site.nodes];
  const { result, moments } = await trial.whileBusy(source, () => trial.kv(...words));
  const reading = await trial.read(source);
  const lasting = gapsIn(reading, rule).filter(({ name }) => !name.startsWith(BUSY));
  const mayLack = moments.some((it) => gapsIn(it, rule).length > 0);
  if (lasting.length === 0 && (result.status === 0 || !mayLack)) {
    demandSuccess(result);
    return { reading, moments };
  }
  demandNamed(result, lasting);
  assert(earlier.equals(readFileSync(file!)), 'A partial export has replaced a whole one.');
  // The writes have ended, so this refusal names all gaps that are left.
  const last = await trial.kv(...words);
  if (last.status !== 0) {
    demandRefusal(last, ADVICE);
    await trial.succeed(...words, ...ADVICE.exec(last.text)!.slice(1));
    trial.notes.limits.add('a gap that a flag has accepted');
  }
  demandNamed(last, gapsIn(reading, rule));
  return { reading, moments: moments.slice(-1) };
}

/** An export that a flush hits has all keys or none. Otherwise it must fail, and leave the earlier file. */
async function exportDuringFlush(trial: Trial, source: Store, name: string): Promise<void> {
  const { client, nodes } = source.site;
  await client.call('FLUSHALL');
  source.forgetPops();
  await Promise.all(SERIALS.map((n) => client.call(`SET spread:${n} ${n}`)));
  const file = trial.pathOf(name);
  writeFileSync(file, 'earlier');
  const flags = trial.choices.pick([[], ['--prefix=spread:']]);
  const accepted = '--allow-missing=etcd-keys,indexes,search-indexes';
  const run = trial.start('export', file, ...flags, accepted, '--nodes', nodes);
  const leastBytes = trial.choices.pick([0, 100]);
  const hasBegun = (it: string): boolean =>
    it.startsWith(`${name}.partial`) &&
    (statSync(trial.pathOf(it), { throwIfNoEntry: false })?.size ?? 0) >= leastBytes;
  await until(() => run.status !== null || readdirSync(trial.pathOf('')).some(hasBegun));
  await client.call('FLUSHALL');
  await run.ended;
  const text = readFileSync(file, 'latin1');
  if (run.status !== 0) {
    demandRefusal(run, /flush/);
    assert(text === 'earlier', 'An export that a flush has hit has replaced a whole one.');
    return;
  }
  const keys = text.split('spread:').length - 1;
  assert(
    keys === 0 || keys === SERIALS.length,
    `The status was 0, but a flush has left ${keys} of ${SERIALS.length} keys in the file of ${run.line}`,
  );
}

async function importAll(trial: Trial, file: string, misfits: readonly Item[]): Promise<Store> {
  const { target, isCramped } = await trial.openTarget();
  const words = ['import', file, '--to', target.site.nodes];
  if (isCramped) {
    demandRefusal(await trial.kv(...words), /quota/i);
    await trial.setQuota(target, trial.enoughBytes);
  }
  if (misfits.length > 0) {
    demandNamed(await trial.kv(...words), misfits);
    trial.notes.limits.add('an index that the groups cannot hold');
    words.push('--allow-missing', 'search-indexes');
  }
  await trial.limit(target, 'maxmemory-policy allkeys-lru');
  const run = await trial.withRoom(target, words, () => target.site.client.call('FLUSHALL'));
  // A file does not tell that an index was waiting for room in its source too, so the import names it.
  if (run.status !== 0 && trial.notes.limits.has('an index whose build waits for room')) {
    demandRefusal(run, /search index \S+ is built only in part/);
    await trial.setQuota(target, AMPLE_BYTES);
    await importBesideIndexes(trial, target, words);
  } else demandSuccess(run);
  return target;
}

/** The target has its indexes by now, so it refuses a key that its source has indexed only in a build. */
async function importBesideIndexes(trial: Trial, { site }: Store, words: readonly string[]) {
  const run = await trial.kv(...words);
  if (run.status === 0) return;
  demandRefusal(run, /cannot take the key \S+ in one request. Drop them with FT.DROPINDEX/);
  for (const name of await site.client.call<string[]>('FT._LIST'))
    await site.client.call(['FT.DROPINDEX', name]);
  await trial.succeed(...words);
}

function routeOf({ name, file: fileName, holds }: Format): Route {
  const path: Path = PATHS[name];
  const lacks = ({ feature, types }: Generator): boolean =>
    types.some((it) => it === 'lease' || !holds(it)) ||
    (feature.holdings ?? []).some((it) => carriageOf(path, it) === 'gap');
  async function run(trial: Trial): Promise<void> {
    const [source, file] = [await trial.openSource(), trial.pathOf(fileName)];
    const isForRedis7 =
      name === 'rdb' && trial.plan.mix !== 'carried' && trial.choices.permille(500);
    const flags = name === 'rdb' && !isForRedis7 ? ['--redis-8'] : [];
    await source.site.client.call('SET earlier 1');
    await trial.succeed('export', file, ...flags, '--nodes', source.site.nodes);
    await trial.draw(source);
    if (name !== 'rdb' && trial.choices.permille(400)) await exportAsReader(trial, source, file);
    const changes = isForRedis7 ? needsRedis8 : name === 'lines' ? hasProducers : () => false;
    const isLost = (it: Item): boolean => it.part === 'keys' && (!holds(it.type) || changes(it));
    // A lease or a lock holds no data, so only its attached keys are gaps.
    const ofPath = ruleOf(path, isLost);
    const exporting: Rule = (it) => (it.type === 'lease' ? 'absent' : ofPath(it));
    const { reading, moments } = await exportAll(trial, source, exporting, [file, ...flags]);
    const exported = [...reading.values()].filter((it) => exporting(it) === 'carried');
    const misfits = exported.filter((it) => it.type !== 'match' && trial.isMisfit(it));
    const target = await importAll(trial, file, misfits);
    const rule = ruleOf(path, (it) => isLost(it) || trial.isMisfit(it));
    await trial.compare(target, rule, (copy) => {
      if (name === 'lines') roundDeliveries([reading, ...moments, copy]);
      return atOneMoment(reading, moments, copy, rule);
    });
    if (trial.hazards.flush) await exportDuringFlush(trial, source, fileName);
  }
  return { name, lacks, hazards: ['limit', 'lock', 'flush'], run };
}

export const LINES = routeOf({ name: 'lines', file: 'keys.jsonl', holds: () => true });
export const CSV = routeOf({ name: 'csv', file: 'keys.csv', holds: (type) => type === 'string' });
export const RDB = routeOf({
  name: 'rdb',
  file: 'keys.rdb',
  holds: (type) => type !== 'MBbloom--',
});
