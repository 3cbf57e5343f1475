/**
 * The reader and the core give equal bytes.
 *
 * The same random bytes go to two new nodes, of which one has `--direct-reads off`. Many connections
 * read at once, but one writes alone. So both nodes have the same keys and revisions.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { FLAG, FRAME_MAGIC, REPLY } from '../../../src/core/protocol/wire.ts';
import { until } from '../harness/cluster.ts';
import { sized } from '../harness/size.ts';
import { demand } from '../harness/verdict.ts';
import { EDGE_READS, fillCollections, SMALL_COLLECTIONS, TREE } from './collections.ts';
import { fillCommands, PLAIN } from './data.ts';
import { Dice, Session, type Subject } from './draws.ts';
import { type Clusters, DIRECT_READS, type Node, turnReads } from './nodes.ts';
import { command, elementsOf, PATIENCE_MS, shown, u32, Wire } from './wire.ts';

const LANES = 16;
const BATCHES_PER_ROUND = 6;
const BATCHES_PER_SESSION = 12;
/** Connections of one lane. */
const ABANDONED_MAX = 10;
const CUTS_MAX = 4;
const PING = command('PING');

interface Side {
  readonly node: Node;
  /** The default user, in database 0. */
  readonly control: Wire;
}

export async function equal(clusters: Clusters): Promise<string> {
  const nodes = await Promise.all([clusters.reference('for-lone'), clusters.lone()]);
  const summary = await compareNodes(nodes, clusters, sized(50_000, 200_000, 1_000_000), {
    strings: 0.6,
    collections: 0.5,
  });
  await compareEdges(...nodes);
  return summary;
}

/** The reader answers collections up to their limits, and returns those beyond. */
async function compareEdges(reference: Node, node: Node): Promise<void> {
  const control = await Wire.open(reference, 'resp');
  for (const { read, isDirect } of EDGE_READS) {
    const expected = await control.one(read);
    const wire = await Wire.open(node, 'resp');
    const ask = async (): Promise<void> => {
      // A connection's first read is never direct.
      for (let n = 0; n < 2; n++) {
        const reply = await wire.one(read);
        demand(isSameReply(read, expected, reply), `${shown(read)} got ${shown(reply)}`);
      }
    };
    const series = isDirect ? DIRECT_READS : turnReads('collection');
    await until(`${shown(read)} counts in ${series}`, PATIENCE_MS, async () => {
      return (await node.growth(series, ask)) > 0;
    });
    wire.close();
  }
  control.close();
}

/** On a busy machine tickets come late and the core takes over, so fewer reads must be direct. */
export async function equalWithTickets(clusters: Clusters): Promise<string> {
  const nodes = await Promise.all([clusters.reference('for-leader'), clusters.leader()]);
  return await compareNodes(nodes, clusters, sized(20_000, 50_000, 200_000), {
    strings: 0.1,
    collections: 0.1,
  });
}

async function compareNodes(
  nodes: readonly Node[],
  clusters: Clusters,
  requestsMin: number,
  directShareMin: Readonly<Record<Subject, number>>,
): Promise<string> {
  await Promise.all(nodes.map(fill));
  const dice = new Dice(clusters.seed);
  const summaries: string[] = [];
  for (const subject of ['strings', 'collections'] as const) {
    // The large size sends twice as many, so that the lone node's reader alone answers a million.
    const wanted = requestsMin * (subject === 'strings' ? 1 : sized(0.5, 1, 2));
    let requests = 0;
    const direct = await nodes[1]!.growth(DIRECT_READS, async () => {
      requests = await compareAt(nodes, wanted, dice, subject);
    });
    summaries.push(`${requests} requests on ${subject}, ${direct} of them from the reader`);
    demand(
      direct >= directShareMin[subject] * requests,
      `too few direct reads: ${summaries.at(-1)}`,
    );
  }
  const off = await nodes[0]!.metric(DIRECT_READS);
  demand(off === 0, `${off} direct reads with --direct-reads off`);
  return `equal replies to ${summaries.join('; ')}`;
}

/** The first node is the reference. Returns the number of requests. */
async function compareAt(
  nodes: readonly Node[],
  requestsMin: number,
  dice: Dice,
  subject: Subject,
): Promise<number> {
  const lanes = await Promise.all(
    Array.from({ length: LANES }, async () => {
      const own = new Dice(dice.below(2 ** 32));
      return new Lane(await Promise.all(nodes.map(sideOf)), own, subject);
    }),
  );
  const requests = (): number => lanes.reduce((sum, lane) => sum + lane.requests, 0);
  while (requests() < requestsMin) {
    await dice.pick(lanes).compareBatch(true);
    if (dice.oneIn(3)) await expireSome(lanes[0]!.sides, dice, subject);
    await Promise.all(lanes.map((lane) => lane.compareReads()));
  }
  await Promise.all(lanes.map((lane) => lane.close()));
  const abandoned = lanes.reduce((sum, lane) => sum + lane.abandoned, 0);
  if (abandoned > 0)
    console.log(`      ${abandoned} connections met a stalled node, and were dropped`);
  return requests();
}

const sideOf = async (node: Node): Promise<Side> => ({
  node,
  control: await Wire.open(node, 'resp'),
});

async function fill(node: Node): Promise<void> {
  const control = await Wire.open(node, 'resp');
  const commands = [...fillCommands(), ...fillCollections()];
  for (let at = 0; at < commands.length; at += 100) {
    const replies = await control.ask(commands.slice(at, at + 100));
    const error = replies.find((reply) => reply.startsWith('-'));
    demand(error === undefined, `${node.name} refuses the data: ${error}`);
  }
  control.close();
}

/** Afterwards these keys' time is up, though their records may still be in the table. */
async function expireSome(sides: readonly Side[], dice: Dice, subject: Subject): Promise<void> {
  const ttlMs = dice.size(5);
  const keys = Array.from({ length: 10 }, () => dice.pick(PLAIN));
  const words = keys.map((key) => command('SET', key, 'expired', 'PX', `${ttlMs}`));
  if (subject === 'collections' && dice.oneIn(3)) {
    words.push(command('PEXPIRE', dice.pick(SMALL_COLLECTIONS), `${ttlMs}`));
  }
  // One entry, so that no node sees one of them expire between two of these writes.
  const writes = [command('MULTI'), ...words, command('EXEC')];
  await Promise.all(sides.map(({ control }) => control.ask(writes)));
  await sleep(ttlMs + 5);
}

/** One connection after another, each to both nodes. */
class Lane {
  requests = 0;
  abandoned = 0;
  readonly sides: readonly Side[];
  readonly #dice: Dice;
  readonly #subject: Subject;
  #session: Session | null = null;
  #wires: readonly Wire[] = [];

  constructor(sides: readonly Side[], dice: Dice, subject: Subject) {
    this.sides = sides;
    this.#subject = subject;
    this.#dice = dice;
  }

  async compareReads(): Promise<void> {
    for (let n = 0; n < BATCHES_PER_ROUND; n++) {
      await this.compareBatch(false);
      if (this.#dice.oneIn(BATCHES_PER_SESSION)) await this.#end();
    }
  }

  async compareBatch(hasWrites: boolean): Promise<void> {
    while (this.#session === null) await this.#begin();
    const batch = this.#session.batch(hasWrites);
    const replies = await this.#exchange(batch, (wire) => wire.take(batch.length));
    if (!hasWrites && this.#abandonIfRefused(replies)) return;
    compare(this.#session, batch, replies);
    this.requests += batch.length;
  }

  async close(): Promise<void> {
    await this.#end();
    for (const { control } of this.sides) control.close();
  }

  async #begin(): Promise<void> {
    this.#session = new Session(this.#dice, this.#subject);
    const { protocol, isTls, requests } = this.#session;
    const opening = requests.opening();
    this.#wires = await Promise.all(this.sides.map(({ node }) => Wire.open(node, protocol, isTls)));
    this.#abandonIfRefused(await Promise.all(this.#wires.map((wire) => wire.ask(opening))));
  }

  async #end(): Promise<void> {
    if (this.#session === null) return;
    const sent = [this.#session.ending()];
    const replies = await this.#exchange(sent, (wire) => wire.finish());
    if (!this.#abandonIfRefused(replies)) compare(this.#session, sent, replies);
    this.#session = null;
  }

  /** A node that a busy machine has stopped for a second doubts its users, and refuses requests. */
  #abandonIfRefused(replies: readonly string[][]): boolean {
    const isRefusal = (reply: string): boolean => reply.lastIndexOf('UNAVAILABLE', 40) >= 0;
    const refusal = replies.flat().find(isRefusal);
    if (refusal === undefined) return false;
    demand(++this.abandoned <= ABANDONED_MAX, `a node keeps refusing: ${shown(refusal)}`);
    for (const wire of this.#wires) wire.close();
    this.#session = null;
    return true;
  }

  /** Returns the replies of each node. */
  #exchange(sent: readonly string[], read: (wire: Wire) => Promise<string[]>): Promise<string[][]> {
    const { protocol, isUnordered } = this.#session!;
    const bytes = sent.join('');
    const pieces = cut(bytes, this.#dice);
    const staleSeqs = staleSeqsIn(bytes);
    const answers = this.sides.map(async ({ node, control }, at) => {
      const wire = this.#wires[at]!;
      await sendApart(pieces, wire, control);
      const replies = (await read(wire)).map((reply) =>
        protocol === 'resp' ? comparableResp(reply) : comparableFrame(reply, node, staleSeqs),
      );
      return isUnordered ? replies.sort() : replies;
    });
    return Promise.all(answers);
  }
}

/** Some cuts lie close together, so that one request arrives in three pieces or more. */
function cut(bytes: string, dice: Dice): string[] {
  const places = [0, bytes.length];
  for (let left = dice.below(CUTS_MAX + 1); left > 0; left--) {
    const place = dice.below(bytes.length + 1);
    places.push(place, ...(dice.oneIn(3) ? [Math.min(bytes.length, place + dice.size(8))] : []));
  }
  places.sort((left, right) => left - right);
  return places.slice(1).map((end, at) => bytes.slice(places[at], end));
}

/** A node that has answered a later PING has also read the piece, so the kernel joins none. */
async function sendApart(pieces: readonly string[], wire: Wire, control: Wire): Promise<void> {
  for (const [at, piece] of pieces.entries()) {
    if (at > 0) await control.one(PING);
    wire.send(piece);
  }
}

/** HELLO names the connection's id. */
const comparableResp = (reply: string): string =>
  reply.replace(/^([*%]\d+\r\n\$6\r\nserver\r\n).*/s, '$1');

/** Without the node's id, and without the age of a stale read's result. */
function comparableFrame(reply: string, node: Node, staleSeqs: readonly string[]): string {
  const isOwn = reply.slice(6, 8) === String.fromCharCode(0, node.id);
  if (!isOwn) demand(false, `${node.name} sent ${shown(reply)}, with a wrong sender`);
  const hasAge = reply.charCodeAt(4) === REPLY.RESULT && staleSeqs.includes(reply.slice(12, 16));
  return reply.slice(0, 6) + (hasAge ? reply.slice(8, 20) + reply.slice(24) : reply.slice(8));
}

function staleSeqsIn(frames: string): string[] {
  const heads = frames.split(u32(FRAME_MAGIC));
  const stale = heads.filter((head) => (head.charCodeAt(1) & FLAG.STALE) !== 0);
  return stale.map((head) => head.slice(8, 12));
}

const listsTree = (request: string): boolean =>
  request.includes(TREE) && /hgetall|smembers/i.test(request);

const inAnyOrder = (reply = ''): string =>
  reply.split('\n', 1)[0] + elementsOf(reply).sort().join('');

const isSameReply = (request: string, left?: string, right?: string): boolean =>
  left === right || (listsTree(request) && inAnyOrder(left) === inAnyOrder(right));

function compare(session: Session, sent: readonly string[], [core, reader]: string[][]): void {
  const { protocol, user, isTls, isUnordered } = session;
  for (let at = 0; at < Math.max(core!.length, reader!.length); at++) {
    if (isSameReply(sent[at] ?? '', core![at], reader![at])) continue;
    const lines = [
      `reply ${at} differs (${protocol}, user ${user.name}, TLS ${isTls})`,
      ...(isUnordered ? [] : [`request  ${shown(sent[at] ?? sent.at(-1))}`]),
      `core     ${shown(core![at])}`,
      `reader   ${shown(reader![at])}`,
    ];
    demand(false, lines.join('\n        '));
  }
}
