/**
 * Runs slow tasks one at a time. The plain disk shares their thread pool.
 *
 * 1. Addresses take turns, and so do the users of one address.
 * 2. Equal tasks run once. The one that most callers wait for goes first, then the newest. So a
 *    flood of different guesses does not hold back the password that a program really has.
 * 3. A full queue drops a task of the busiest user, so a flood cannot keep a newcomer out.
 */

const TASKS_MAX = 8192;
const ADDRESS_TASKS_MAX = 2048;

export interface Task<Result> {
  readonly host: string;
  readonly user: string;
  /** Equal for equal tasks. */
  readonly id: string;
  run(): Promise<Result>;
}

interface Waiting<Result> {
  readonly task: Task<Result>;
  readonly callers: ((result: Result | null) => void)[];
}

/** The waiting tasks of one user at one address, by their ids. */
type UserQueue<Result> = Map<string, Waiting<Result>>;

function countOf<Result>(users: ReadonlyMap<string, UserQueue<Result>>): number {
  let count = 0;
  for (const queue of users.values()) count += queue.size;
  return count;
}

/** The first key among those with the largest size. The map is not empty. */
function largest<Value>(map: ReadonlyMap<string, Value>, sizeOf: (value: Value) => number): string {
  let [found, most] = ['', Number.NEGATIVE_INFINITY];
  for (const [key, value] of map) {
    const size = sizeOf(value);
    if (size > most) [found, most] = [key, size];
  }
  return found;
}

export class FairQueue<Result> {
  /** By host, user and id. The first host and the first user are next. */
  readonly #hosts = new Map<string, Map<string, UserQueue<Result>>>();
  readonly #byId = new Map<string, Waiting<Result>>();
  #isRunning = false;

  get length(): number {
    return this.#byId.size;
  }

  /** Null: the task was dropped from a full queue, or has failed. */
  add(task: Task<Result>): Promise<Result | null> {
    const waiting = this.#byId.get(task.id) ?? this.#enqueue(task);
    const result = new Promise<Result | null>((resolve) => waiting.callers.push(resolve));
    if (!this.#isRunning) void this.#run();
    return result;
  }

  /** Drops the tasks that have not started. Their callers get no answer. */
  clear(): void {
    this.#hosts.clear();
    this.#byId.clear();
  }

  #enqueue(task: Task<Result>): Waiting<Result> {
    const users = this.#hosts.get(task.host) ?? new Map<string, UserQueue<Result>>();
    if (countOf(users) >= ADDRESS_TASKS_MAX) this.#dropOne(task.host);
    else if (this.#byId.size >= TASKS_MAX) this.#dropOne(largest(this.#hosts, countOf));
    const waiting = { task, callers: [] };
    users.getOrInsertComputed(task.user, () => new Map()).set(task.id, waiting);
    this.#hosts.set(task.host, users);
    this.#byId.set(task.id, waiting);
    return waiting;
  }

  /** Drops the task that would run last, of the user who has the most at this host. */
  #dropOne(host: string): void {
    const users = this.#hosts.get(host)!;
    const user = largest(users, ({ size }) => size);
    const queue = users.get(user)!;
    const id = largest(queue, ({ callers }) => -callers.length);
    for (const caller of queue.get(id)!.callers) caller(null);
    queue.delete(id);
    this.#byId.delete(id);
    if (queue.size === 0) users.delete(user);
    if (users.size === 0) this.#hosts.delete(host);
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    for (let next = this.#take(); next !== null; next = this.#take()) {
      const result = await next.task.run().catch(() => null);
      this.#byId.delete(next.task.id);
      for (const caller of next.callers) caller(result);
    }
    this.#isRunning = false;
  }

  #take(): Waiting<Result> | null {
    for (const [host, users] of this.#hosts) {
      const [user, queue] = users.entries().next().value!;
      let best: Waiting<Result> | null = null;
      for (const waiting of queue.values()) {
        if (best === null || waiting.callers.length >= best.callers.length) best = waiting;
      }
      queue.delete(best!.task.id);
      users.delete(user);
      if (queue.size > 0) users.set(user, queue);
      this.#hosts.delete(host);
      if (users.size > 0) this.#hosts.set(host, users);
      return best;
    }
    return null;
  }
}
