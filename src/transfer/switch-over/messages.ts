/** The sentences for the switch-over machine's refusals and notices. Advice is a whole command. */

import { unreachable } from '../../base/assert.ts';
import { EXIT, type ExitStatus } from '../../base/exit.ts';
import type { Notice, Reason, Refusal } from '../../core/switch-over/state.ts';
import { sizeText } from '../../terminal/progress.ts';
import { Overtaken, TransferFailure } from '../failure.ts';
import { commandText, goBackText, reversed, statusText, type Wording } from './advice.ts';

function textsOf(wording: Wording): Record<Reason, string> {
  const [source, target] = [wording.source.name, wording.target.name];
  const switchOver = commandText('switch-over', wording);
  const promote = commandText('promote', wording, '--force');
  const reopenTarget = commandText('reopen', reversed(wording), '--force');
  const follow = wording.source.reach === undefined ? '--follow' : commandText('follow', wording);
  const rejoin = commandText('go-back', wording, '--save FILE');
  const { api = 'all' } = wording.target;
  const beforeEmptying =
    wording.source.reach === undefined
      ? 'Use'
      : `Check that --to names the standby. If ${source} has taken over from it, run ${rejoin}, which saves its writes. Otherwise use`;
  // Only a cluster can be gone back to.
  const insteadOfSealed =
    wording.source.reach === undefined
      ? 'Name a new cluster with --to'
      : `To make it a standby of ${source}, run ${rejoin}`;
  return {
    'follows-nothing': `${target} follows nothing. Check that --to names the cluster that is to take over. To copy ${source} into it, start with ${follow}.`,
    'follows-other':
      `${target} has the data of another source than the cluster that answers at ${source}. Check both addresses, and swap them if ${source} is the standby. ` +
      `If ${source} was formed again and the old cluster is gone, keep clients away from it and run ${promote}.`,
    'follows-cluster': `${target} follows another cluster, not ${source}. Use that cluster's apex:// URL.`,
    'holds-keys': `${target} holds keys already. ${beforeEmptying} a new cluster, because a move needs one without keys.`,
    'holds-keys-of-api':
      api === 'etcd'
        ? `${target} holds keys already in etcd's API. Check that --to names the new cluster. A move needs one without keys of etcd, but Redis keys can stay.`
        : `${target} holds keys already in Redis' API. Check that --to names the new cluster. A move needs one without Redis keys, but etcd's keys can stay.`,
    'other-move':
      `another move into ${target} is under way, and a cluster takes one at a time. ${statusText(wording.target)} names its source. ` +
      'End that move with --cut-over, or repeat it if it was an import of a file. Then repeat this command.',
    'took-over':
      `${target} has taken over from its source, and may have clients. To make ${source} its standby, run ${goBackText(wording)}. ` +
      `If that was a rehearsal and the clients still use ${source}, run ${commandText('go-back', wording, '--save FILE --force')}, ` +
      `or empty ${target} and add --force.`,
    'no-whole-copy': `${target} has no whole copy of ${source}. To let it take writes as it is, run ${promote}.`,
    'not-copied':
      `${target} takes writes already, and has no record of a whole copy of the data that ${source} has now. This command copies nothing. ` +
      `To copy ${source}, start with ${follow}.`,
    'half-open': `a cut-over from ${source} has begun, and some groups of ${target} take writes. Repeat that cut-over to end it.`,
    'target-open':
      `${target} already takes writes, which ${source} does not have. To bring them along, end the move with ${switchOver} ` +
      `if it was interrupted, and run ${goBackText(wording)}. To let ${source} take writes without them, add --force.`,
    'target-sealed':
      `${target} is sealed, because its clients have moved away. ${insteadOfSealed}. ` +
      `To let it take writes as it is, run ${reopenTarget}.`,
    promoting: `a promotion has begun at ${target}, so it may lack leases of ${source}. End it with ${promote}.`,
    promoted: `${target} was promoted, and may lack writes of ${source}. To save those and make ${source} its standby, run ${goBackText(wording)}.`,
    replaced: `another importer has taken over ${target}, or it was cut over.`,
    contended: `another importer or command has changed how ${target} follows ${source} meanwhile. Repeat this command.`,
    'same-cluster': `${source} and ${target} are the same cluster. Name the other one with --to.`,
    'source-mixed': `the HTTP ports belong to another cluster than ${source}, so ${target} stays as it is. Name the right ones with --http.`,
    'source-diverged':
      `SOURCE_DIVERGED ${source} has gone back to an earlier state, so ${target} has writes that it has lost, and lacks its later ones. ` +
      `To go on with the data of ${source}, back up ${target} if you need those writes, and run ${commandText('follow', wording, '--force')}. ` +
      `To go on with the data of ${target}, run ${promote} and then ${goBackText(wording)}.`,
    'source-incomplete':
      `${source} still answers, but it was emptied or is being filled, so a switch-over would be refused too. ${target} was not promoted. ` +
      `If another cluster has taken over from ${source}, go on with that one. To go on with the data of ${target}, run ${promote}.`,
    'source-follows': `${source} follows another server, so it takes no writes. If it is the standby of ${target}, swap the two addresses.`,
    'source-closed': `${source} does not take writes, so ${target} cannot become its standby. Put the active cluster into the URL, or end its switch-over or promotion first.`,
    'source-writes': `${source} still takes writes. Stop them, so that ${target} can take over.`,
    'source-wrote': `${target} takes writes now, but ${source} took a write during the cut-over. Stop that writer, and find its keys with --compare.`,
    'source-went-on': `${target} was cut over earlier, and ${source} may have taken writes since, which this command does not copy. Stop its writers, and find their keys with --compare.`,
    'source-serves': `${source} still answers, so ${target} was not promoted. Run ${switchOver}, which loses nothing, or add --force.`,
    'source-serves-partly': `some groups of ${source} still answer, so ${target} was not promoted. Stop the nodes of ${source} and repeat this command, or add --force.`,
    'source-unclear':
      `${source} still answers on its client port, but not over HTTP, so ${target} was not promoted. ` +
      'Name its HTTP ports with --http, stop its nodes, or add --force.',
    'source-feeds':
      `${source} does not serve this command, but the importer still reaches its source, so ${target} was not promoted. ` +
      `${statusText(wording.target)} names that source. Check the URL and this machine's network, or add --force.`,
    'source-elects': `nodes of ${source} answer, and may still elect a leader`,
    'not-sealed': `${source} is not sealed, so nothing has changed. This command lifts the seal of the cluster in the URL. To let ${target} take writes, run ${reopenTarget}.`,
    'both-open':
      `${source} takes writes although ${target} has taken over, so each may lack writes of the other. ` +
      `To go on with ${target}, run ${promote} and then ${goBackText(wording)}.`,
    reopened: `a seal was lifted meanwhile, because ${source} or ${target} was reopened or another command gave up. Repeat this command.`,
    'sealed-for-other': `${source} is sealed for a move to another cluster than ${target}, and that one may take writes. Name it with --to.`,
    claimed: `a cut-over is running from ${source} to ${target}. Wait until it ends, and repeat this command if it fails.`,
  };
}

function refusalText(refusal: Refusal, wording: Wording): string {
  const { name: source, distanceText = sizeText } = wording.source;
  const target = wording.target.name;
  if (refusal.reason === 'source-denies') {
    return `cannot tell whether ${source} is gone (${refusal.detail}), so ${target} was not promoted. Correct that, or add --force.`;
  }
  if (refusal.reason !== 'behind') return textsOf(wording)[refusal.reason];
  const { distance } = refusal;
  const lag =
    distance === null
      ? `has no whole copy of ${source} yet`
      : `is ${distanceText(distance)} behind ${source}`;
  return `${target} ${lag}. Check that the importer runs.`;
}

const EXITS: { readonly [Name in Refusal['reason']]?: ExitStatus } = {
  behind: EXIT.UNAVAILABLE,
  'source-diverged': EXIT.CLUSTER_UNHEALTHY,
  'source-writes': EXIT.UNAVAILABLE,
  'source-denies': EXIT.NOT_AUTHORISED,
  'source-incomplete': EXIT.USAGE,
  'source-serves': EXIT.USAGE,
  'source-serves-partly': EXIT.USAGE,
  'source-unclear': EXIT.USAGE,
  'source-feeds': EXIT.USAGE,
};

export function failureOf(refusal: Refusal, wording: Wording): TransferFailure {
  const text = refusalText(refusal, wording);
  if (refusal.reason === 'replaced') return new Overtaken(text);
  const exit = EXITS[refusal.reason] ?? EXIT.ERROR;
  const { waitFailure = 'no cut-over' } = wording;
  return new TransferFailure(exit, exit === EXIT.UNAVAILABLE ? `${waitFailure}: ${text}` : text);
}

export function noticeText(notice: Notice, wording: Wording): string {
  if (notice.kind === 'waiting') return `waiting: ${refusalText(notice.because, wording)}`;
  const sides = notice.side === 'source' ? wording : reversed(wording);
  const [own, other] = [sides.source.name, sides.target.name];
  switch (notice.kind) {
    case 'sealed':
      return `${own} refuses writes now, because its clients move to ${other}`;
    case 'unsealed':
      return `${own} takes writes again`;
    case 'was-open':
      return `${own} takes writes already, so nothing has changed there or at ${other}`;
    case 'maybe-sealed':
      return `${own} may still be sealed. Repeat this command, or give up with ${commandText('reopen', sides)}`;
    default:
      return unreachable(notice);
  }
}
