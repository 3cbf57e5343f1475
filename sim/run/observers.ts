/** Combines two step observers. */
import type { StepObserver } from '../../src/node/contract.ts';

export const bothOf = (first: StepObserver, second: StepObserver): StepObserver => ({
  began: (raft) => {
    first.began(raft);
    second.began(raft);
  },
  stepped: (raft, event, out) => {
    first.stepped(raft, event, out);
    second.stepped(raft, event, out);
  },
  overtook: (raft, heartbeat) => {
    first.overtook?.(raft, heartbeat);
    second.overtook?.(raft, heartbeat);
  },
  skippedRound: (rows, index) => {
    first.skippedRound?.(rows, index);
    second.skippedRound?.(rows, index);
  },
  applied: (...results) => {
    first.applied?.(...results);
    second.applied?.(...results);
  },
});
