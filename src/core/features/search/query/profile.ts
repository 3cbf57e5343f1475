/**
 * What a search has done, for FT.PROFILE. The store has no clock, so a profile counts documents and
 * the steps of meter.ts where Redis reports times.
 */
import type { Job } from '../../../budget/job.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import type { Hits } from './hits.ts';
import { shown } from './limits.ts';
import type { SearchMeter } from './meter.ts';
import { ANY_CHARACTER, ANY_RUN } from './patterns.ts';
import type { Plan } from './plan.ts';
import type { Clause, Term } from './syntax.ts';

/** Redis' name for each kind of a plan's parts. */
// biome-ignore format: a table
const TYPES: Readonly<Record<Plan['kind'], string>> = {
  all: 'WILDCARD', and: 'INTERSECT', or: 'UNION', not: 'NOT', optional: 'OPTIONAL', words: 'TEXT',
  lists: 'TAG', numbers: 'NUMERIC', keys: 'ID-LIST', within: 'VECTOR', spelled: 'FILTER',
};
/** Roughly the memory of one part of the profile. */
const PART_BYTES = 512;

type Facts = [name: string, value: string | number][];

interface Part {
  readonly facts: Facts;
  /** The parts that it has run, in that order. */
  readonly children: Part[];
}

const termText = ({ text }: Term): string =>
  shown(text).replaceAll(ANY_RUN, '*').replaceAll(ANY_CHARACTER, '?');

function factsOf(clause: Clause | undefined): Facts {
  if (clause === undefined) return [];
  if (clause.kind === 'compound') return factsOf(clause.part);
  const facts: Facts = 'field' in clause ? [['Field', clause.field.name]] : [];
  if ('term' in clause) facts.push(['Term', termText(clause.term)]);
  if (clause.kind === 'phrase') facts.push(['Term', shown(clause.words.join(' '))]);
  if (clause.kind === 'tags') facts.push(['Term', shown(clause.terms.map(termText).join('|'))]);
  return facts;
}

export class Profile {
  /** The steps after the query, each with the number of results that it has passed on. */
  readonly stages: { readonly type: string; count: number }[] = [];
  readonly #clauses = new Map<Plan, Clause>();
  readonly #meters = new Set<SearchMeter>();
  readonly #root: Part = { facts: [], children: [] };
  #running = this.#root;

  /** Runs the planning of a clause, and remembers which part of the plan stands for it. */
  *planned(clause: Clause, meter: SearchMeter, job: Job<Plan | null>): Job<Plan | null> {
    this.#meters.add(meter);
    const plan = yield* job;
    if (plan !== null && !this.#clauses.has(plan)) this.#clauses.set(plan, clause);
    return plan;
  }

  /** Runs a part of the plan on the candidates that earlier parts have left. Null stands for all documents. */
  matched(plan: Plan, candidates: Hits | null, meter: SearchMeter, job: Job<Hits>): Job<Hits> {
    const clause = this.#clauses.get(plan);
    const type = clause?.kind === 'places' ? 'GEO' : TYPES[plan.kind];
    const facts: Facts = [['Type', type], ...factsOf(clause)];
    if ('lists' in plan) facts.push(['Lists', plan.lists.length]);
    // The size of any other part only orders the plan.
    if ('lists' in plan || plan.kind === 'numbers')
      facts.push(['Estimated number of matches', plan.size]);
    if (candidates !== null) facts.push(['Candidates', candidates.count]);
    return this.measured(facts, meter, job);
  }

  *measured(facts: Facts, meter: SearchMeter, job: Job<Hits>): Job<Hits> {
    const [parent, { steps }] = [this.#running, meter];
    meter.hold(PART_BYTES);
    this.#running = { facts, children: [] };
    parent.children.push(this.#running);
    const hits = yield* job;
    facts.push(['Counter', hits.count], ['Steps', meter.steps - steps]);
    this.#running = parent;
    return hits;
  }

  /** Counts the rows that pass. A null is no row. */
  counted<Row>(type: string, rows: Iterable<Row | null>): Iterable<Row | null> {
    const stage = { type, count: 0 };
    this.stages.push(stage);
    return (function* () {
      for (const row of rows) {
        if (row !== null) stage.count++;
        yield row;
      }
    })();
  }

  /** With `isLimited`, a union shows only the number of its parts. */
  *write(out: RespWriter, meter: SearchMeter, isLimited: boolean): Job {
    function* writePart({ facts, children }: Part): Job {
      out.map(facts.length + Math.min(1, children.length));
      for (const it of facts.flat()) typeof it === 'string' ? out.string(it) : out.integer(it);
      if (meter.isDueAfter(4 * facts.length)) yield;
      if (children.length === 0) return;
      out.string('Child iterators');
      if (isLimited && facts[0]![1] === 'UNION')
        return out.string(`The number of iterators in the union is ${children.length}`);
      out.array(children.length);
      for (const child of children) yield* writePart(child);
    }
    const roots = this.#root.children;
    out.map(3);
    out.string('Total steps');
    out.integer([...this.#meters].reduce((sum, { steps }) => sum + steps, 0));
    out.string('Iterators profile');
    if (roots.length !== 1) out.array(roots.length);
    for (const root of roots) yield* writePart(root);
    out.string('Result processors profile');
    out.array(this.stages.length);
    for (const { type, count } of this.stages)
      out.fields([
        ['Type', type],
        ['Counter', count],
      ]);
  }
}
