/** A store with cold values of each kind, and commands that use them. */
import { concatBytes } from '../../../../base/bytes.ts';
import { Replica } from '../../../apply/testing/fixture.ts';
import { reply, type Words } from '../../../apply/testing/fixture-words.ts';
import { FEATURE_LEVEL_MAX } from '../../../capabilities.ts';
import { USUAL_NAMED } from '../../../named-settings.ts';
import { type FileRange, makeBlock, planExport } from '../export.ts';
import { Batch, gather } from '../spill.ts';
import { Sweep } from '../sweep.ts';

/** A replica whose value files are arrays. */
export class ColdReplica {
  readonly replica: Replica;
  readonly files = new Map<string, Uint8Array>();
  readonly cold;

  constructor(featureLevel: number = FEATURE_LEVEL_MAX, named = USUAL_NAMED) {
    this.replica = Replica.formed({ featureLevel, named });
    this.cold = this.replica.state.slab.cold;
    this.cold.readNow = (file, offset, into) => {
      into.set(this.files.get(file)!.subarray(offset, offset + into.length));
      return true;
    };
  }

  /** One lap of the hand. `meanwhile` runs while the batch is being written. */
  spill(meanwhile = () => {}): void {
    let batch = null as Batch | null;
    const batchOf = (): Batch => (batch ??= new Batch(this.cold.addFile(), 0));
    const { copies } = gather(this.replica.state, batchOf, {
      valueBytesMin: 32,
      bytesMax: 2 ** 40,
      visitsMax: 2 ** 30,
    });
    this.replica.step({ kind: 'drop-copies', copies });
    if (batch === null) return;
    this.files.set(batch.file.name, batch.seal());
    meanwhile();
    this.replica.step({ kind: 'adopt', batch, itemsMax: 2 ** 30 });
  }

  /** Whether a sweep in pieces of 104 bytes finds all live values of each file. */
  sweep(): boolean[] {
    return [...this.cold.files.values()].map((file) => {
      const sweep = new Sweep(file);
      while (!sweep.isDone) {
        const { offset, length } = sweep.nextRead(104);
        const bytes = this.files.get(file.name)!.subarray(offset, offset + length);
        sweep.take(this.replica.state, bytes, length, null);
      }
      let hasFoundAll = true;
      Array.from(sweep.findMissing(this.replica.state, () => (hasFoundAll = false)));
      sweep.end();
      return hasFoundAll;
    });
  }

  /** The full snapshot for a snapshot with stubs, or the name of a damaged file. */
  export(snapshot: Uint8Array, pieceBytes = 1000): Uint8Array | string {
    const read = ({ file, offset, length }: FileRange): Uint8Array =>
      (this.files.get(file) ?? snapshot).subarray(offset, offset + length);
    const steps = planExport(this.cold.group, { file: 'snapshot', offset: 0, length: pieceBytes });
    const parts: Uint8Array[] = [];
    let step = steps.next();
    while (step.done !== true) {
      const { value } = step;
      if (value.kind === 'block') {
        const bytes = makeBlock(value.block, read(value.block.source));
        if (bytes === null) return value.block.source.file;
        parts.push(bytes);
      }
      step = value.kind === 'read' ? steps.next(read(value)) : steps.next();
    }
    return step.value ? concatBytes(parts) : 'snapshot';
  }
}

export const text = (bytes: number, mark = 'v'): string => mark.padEnd(bytes, `${mark}-abcdefg`);
export const many = (count: number, make: (n: number) => string[]): string[] =>
  Array.from({ length: count }, (_, n) => make(n)).flat();

// biome-ignore format: a list
export const FILL: Words[] = [
  ['SET', 'string', text(300)], ['SET', 'timed', text(300), 'PX', '4000'],
  ['SET', 'large', text(70_000)], ['SET', 'large2', text(20_000)], ['SET', 'number', '1'.repeat(18)],
  ['HSET', 'hash', 'a', text(200), 'b', text(200)], ['HSET', 'fields', 'a', text(200), 'b', 'x'],
  'HPEXPIRE fields 5000 FIELDS 1 a', ['SADD', 'set', ...many(20, (n) => [text(20, `m${n}`)])],
  ['ZADD', 'zset', ...many(20, (n) => [`${n}`, text(20, `m${n}`)])], ['XADD', 'small', '1-1', 'f', text(100)],
  ['RPUSH', 'list', ...many(40, (n) => [text(260 + 8 * n, `j${n}`)]), text(1004), text(30_000)],
  ['HSET', 'tree', ...many(60, (n) => [text(n % 2 === 0 ? 300 : 5, `f${n}`), text(400, `${n}`)])],
  ...many(12, (n) => [`XADD stream ${n + 1}-1 f ${text(500, `${n}`)}`]), 'XGROUP CREATE stream group 0',
  ['JSON.SET', 'json', '$', JSON.stringify({ a: text(300), b: [1, 2] })], 'BF.ADD bloom x',
];

// biome-ignore format: a list
export const COMMANDS: Words[][] = [
  ['GET string'], ['MGET string timed large nothing'], ['GETRANGE large 69990 -1'], ['APPEND string x'],
  ['APPEND large tail'], ['SETRANGE large 5 abc'], ['SETBIT large2 9 1'], ['PEXPIRE large 70000'], ['PERSIST timed'],
  ['RENAME large other'], ['COPY other copy'], ['RENAME large2 other'], ['INCR number'], ['MOVE other 3'],
  ['EXISTS string', 'GET string'], ['TYPE hash', 'HGETALL hash'], ['DEL timed', 'GET timed'], ['SET string new GET'],
  [['HSET', 'hash', 'a', text(200, 'w')]], ['HINCRBY hash n 1'], ['HPTTL fields FIELDS 2 a b'], ['SMEMBERS set'],
  ['ZINCRBY zset 1 x'], ['ZRANGE zset 0 -1 WITHSCORES'], ['XRANGE small - +'], ['LPOP list 3'], ['LRANGE list 0 -1'],
  ['LMOVE list list RIGHT LEFT'], ['HGETALL tree'], [['HGET', 'tree', text(300, 'f8')]], ['COPY tree tree2'],
  ['XREADGROUP GROUP group me COUNT 5 STREAMS stream >'], ['XTRIM stream MAXLEN 3'], ['JSON.ARRAPPEND json $.b 3'],
  ['JSON.GET json'], ['BF.EXISTS bloom x'], ['DUMP zset'], ['MEMORY USAGE set'], ['SWAPDB 0 3'], ['GET other'], ['SWAPDB 0 3'],
  ['DEL stream tree list'], ['SET zset plain'], ['FLUSHDB'],
];

export function filled(): ColdReplica {
  const store = new ColdReplica();
  reply(store.replica, ...FILL);
  store.spill();
  return store;
}
