/** Probes on what a node's reader does. */
import { currentConfiguration, type RaftState } from '../../../src/core/raft/state.ts';
import type { ReturnReason } from '../../../src/ports/reader.ts';
import type { DirectRead } from '../../world/reader.ts';
import type { RoundNote } from '../../world/reader-rounds.ts';
import type { ProbeLedger } from './ledger.ts';

export class DirectReadProbes {
  readonly #probes: ProbeLedger;

  constructor(probes: ProbeLedger) {
    this.#probes = probes;
  }

  lent(isVoid: boolean): void {
    this.#probes.sometimes('loan-void', isVoid);
  }

  answered(read: DirectRead, raft: RaftState, isStalled: boolean): void {
    const { isTicketed, isMidTurn, records } = read;
    const isConfirmed = read.confirmedIndex !== null;
    const probes = this.#probes;
    const isSole = currentConfiguration(raft).voters.length === 1;
    probes.sometimes('direct-read-sole-voter', !isTicketed && isSole);
    probes.sometimes('direct-read-lease', !isTicketed && !isSole);
    const hasTicket = isTicketed && !isConfirmed;
    probes.sometimes('direct-read-leader-ticket', hasTicket && raft.leading !== null);
    probes.sometimes('direct-read-follower-ticket', hasTicket && raft.leading === null);
    probes.sometimes('direct-read-leader-round', isConfirmed && raft.leading !== null);
    probes.sometimes('direct-read-follower-round', isConfirmed && raft.leading === null);
    probes.sometimes('direct-read-mid-turn', isMidTurn);
    probes.sometimes('direct-read-stalled', isStalled);
    const hasDeadline = records.some((record) => Number.isFinite(record?.deadline));
    probes.sometimes('direct-read-deadline', hasDeadline);
  }

  skippedRound({ leading }: RaftState): void {
    this.#probes.sometimes('confirmed-read-leader', leading !== null);
    this.#probes.sometimes('confirmed-read-follower', leading === null);
  }

  noted(note: RoundNote): void {
    this.#probes.sometimes('reader-round-failed', note === 'failed');
    this.#probes.sometimes('reader-round-relayed', note === 'relayed');
    this.#probes.sometimes('reader-old-answer', note === 'old-answer');
    this.#probes.sometimes('reader-commit-wanted', note === 'commit-wanted');
  }

  returned(reason: ReturnReason): void {
    this.#probes.sometimes('reads-returned-late', reason === 'late');
    this.#probes.sometimes('reads-returned-expiring', reason === 'expiring');
    this.#probes.sometimes('reads-returned-revoked', reason === 'revoked');
  }
}
