/**
 * Runs the tasks on value files. Each is a generator that reads like blocking code, and is resumed
 * only at the end of a turn, while its store runs no command. So it may look at records and move them.
 */
import { failure } from '../../base/errors.ts';
import type { DiskCompletion, DiskOperation } from '../../core/disk.ts';
import { mayRepair, maySpill, type StoreState } from '../../core/engine/state.ts';
import type { SnapshotsState } from '../../core/snapshots/state.ts';
import { failNode } from '../common.ts';
import { takePrefetched } from './fetcher.ts';
import { Replica, type Steps, type Task } from './state.ts';
import type { ValuesView } from './view.ts';

export function replicaOf({ values }: ValuesView, store: StoreState, files: SnapshotsState) {
  const known = values.replicas.get(store);
  if (known !== undefined) return known;
  const replica = new Replica(store, files);
  values.replicas.set(store, replica);
  return replica;
}

/** The task runs at once, up to its first yield. With `isRepair`, it also goes on while the store waits for a damaged value. */
export function startTask(
  node: ValuesView,
  replica: Replica,
  steps: Steps,
  isRepair = false,
): void {
  const task: Task = {
    replica,
    steps,
    isRepair,
    waitsFor: 'next-turn',
    operation: null,
    completion: null,
  };
  node.values.tasks.push(task);
  replica.store.slab.cold.tasks++;
  resume(node, task);
}

export function taskCompleted(node: ValuesView, completion: DiskCompletion): void {
  if (takePrefetched(node, completion)) return;
  const { values } = node;
  const task = values.waiting.get(completion.ticket)!;
  values.waiting.delete(completion.ticket);
  if (isFatal(task.operation!, completion)) {
    const { kind } = task.operation!;
    failNode(node, failure('DISK_FAILED', `${completion.code} in ${kind} of a value file`));
  }
  task.operation = null;
  task.completion = completion;
  task.waitsFor = 'next-turn';
}

/** After a failed change, the state of the disk is unknown (core/disk.ts). Tasks handle the other errors. */
const isFatal = ({ kind }: DiskOperation, { code }: DiskCompletion): boolean =>
  kind === 'sync-directory' ? code !== 'OK' : kind !== 'read' && code === 'EIO';

export const mayResume = ({ isRepair, replica: { store } }: Task): boolean =>
  isRepair ? mayRepair(store) : maySpill(store);

export function resumeTasks(node: ValuesView, isSlice: boolean): void {
  for (const task of [...node.values.tasks]) {
    const isDue = task.waitsFor === 'next-turn' || (isSlice && task.waitsFor === 'next-slice');
    if (isDue && mayResume(task) && node.failure === null) resume(node, task);
  }
}

function resume(node: ValuesView, task: Task): void {
  const { values } = node;
  const { completion, replica } = task;
  task.completion = null;
  const step = task.steps.next(completion!);
  if (step.done === true) {
    values.tasks.splice(values.tasks.indexOf(task), 1);
    replica.store.slab.cold.tasks--;
  } else if (typeof step.value === 'string') task.waitsFor = step.value;
  else {
    const ticket = values.nextTicket++;
    task.waitsFor = 'disk';
    task.operation = step.value;
    values.waiting.set(ticket, task);
    node.diskRouter.submit('values', replica.store.config.group, [
      { ticket, operation: step.value },
    ]);
  }
}

/** Runs a walk over the records in a task, one slice in each turn. */
export function* inTurns(walk: Iterable<void>): Steps {
  for (const _ of walk) yield 'next-turn';
}

/** Waits in a task until that time has come. */
export function* sleepUntil(node: ValuesView, time: number): Steps {
  while (node.now < time) yield 'next-slice';
}
