/** Bugs of other systems: membership by gossip, and what joins the machines of a node. */
import { type MutantRow, newMutant } from './mutant.ts';

const swimRows: readonly MutantRow[] = [
  // hashicorp/consul #7750 (serf tries to find the others once; who found nobody is never heard of again).
  // A member is cut off until it holds all others dead. Nothing ends its period any more: when the network heals it
  // tries nobody, and probes nobody for ever, even those who find it. Where all were cut off from all, they never meet.
  {
    id: 'P301',
    tier: 2,
    violates: ['MEMB', 'LIVE'],
    note: 'whoever has nobody left to probe begins no other period, whoever comes back',
    edits: [
      {
        file: 'src/core/swim/step.ts',
        find: '  state.period++;\n  state.periodEndsAtMs = now + state.config.probePeriodMs;\n',
        replace:
          '  state.period++;\n' +
          '  // Nobody to probe: nothing to wake up for.\n' +
          '  const isAlone = state.round.length === 0;\n' +
          '  state.periodEndsAtMs = isAlone ? NEVER : now + state.config.probePeriodMs;\n',
      },
    ],
  },
  // hashicorp/serf #336, memberlist `mergeState` (a suspect in a table is accused by whoever merges it).
  // One member with a bad ear accuses X, which stands still for twenty seconds. Two others have only heard of it and say
  // so in their tables: that makes three accusers, X has the least time instead of six times as much, and is buried.
  {
    id: 'P302',
    tier: 2,
    violates: ['MEMB'],
    note: 'whoever has a suspect in its table counts as one of its accusers',
    edits: [
      {
        file: 'src/core/swim/rumour.ts',
        find: "  if (claim.state !== 'dead' || held === undefined || !isLive(held.state)) return claim;\n",
        replace:
          "  const isAccused = claim.state === 'dead' || claim.state === 'suspect';\n" +
          '  if (!isAccused || held === undefined || !isLive(held.state)) return claim;\n',
      },
    ],
  },
  // akka/akka-core #19713, #21999 (a member is reachable again only when each observer has seen so itself).
  // A and X cannot hear each other, all others hear both. X is accused once and refutes: A hears that from others only,
  // lets its timer run out, and holds X dead. In a large cluster the same happens to those who did not meet in time.
  {
    id: 'P303',
    tier: 2,
    violates: ['MEMB'],
    note: 'a refutation counts only for those to whom the accused says it itself',
    edits: [
      {
        file: 'src/core/swim/rumour.ts',
        find: '    } else {\n      learn(state, isTable',
        replace:
          "    } else if (claim.state !== 'alive' || state.members.get(claim.id)?.state !== 'suspect') {\n" +
          '      // Only its own word clears a suspect.\n' +
          '      learn(state, isTable',
      },
    ],
  },
  // Netflix/eureka #1073, #1267 (self-preservation: where many expire at once, nobody ever does).
  // Three of five members crash together. To both that live three of four others are suspects, so each takes itself for
  // deaf and gives them another period, and another: the dead are never found dead.
  {
    id: 'P304',
    tier: 2,
    violates: ['MEMB', 'LIVE'],
    note: 'where more than half of the others are silent nobody is held dead, for it may be our own ears',
    edits: [
      {
        file: 'src/core/swim/suspicion.ts',
        find: '  const verdicts: Update[] = [];\n',
        replace:
          '  // Where most fall silent it is we who hear nothing: they get another period.\n' +
          "  const silent = state.round.filter((id) => state.members.get(id)!.state === 'suspect');\n" +
          '  if (due.length > 0 && silent.length > 1 && silent.length * 2 > state.round.length) {\n' +
          '    postponeSuspicions(state, state.config.probePeriodMs);\n' +
          '    return [];\n' +
          '  }\n' +
          '  const verdicts: Update[] = [];\n',
      },
    ],
  },
  // scylladb/scylladb #25621, #3299 (gossip about an endpoint that has been removed meanwhile: abort).
  // A full table forgets its oldest tombstone for a newcomer, or a member is cut off until its tombstones expire: the
  // death had not been told as often as it should. The next datagram looks for the record, and the process ends.
  {
    id: 'P305',
    tier: 2,
    violates: ['MEMB', 'LIVE'],
    note: 'news about somebody who is forgotten is still to be told, and brings down whoever wants to tell it',
    edits: [
      {
        file: 'src/core/swim/members.ts',
        find: '  state.news.delete(member.id);\n',
        replace: '',
      },
    ],
  },
  // Akka Cluster ("Ignoring received gossip from unreachable"; akka/akka-core #18067).
  // Two halves are cut off until each holds the other dead. Then they try each other, and each says "you are dead at 1".
  // Neither listens, so neither refutes, and both stay dead to each other for ever.
  {
    id: 'P306',
    tier: 2,
    violates: ['MEMB', 'LIVE'],
    note: 'nobody listens to what a member says that he holds dead, not even about himself',
    edits: [
      {
        file: 'src/core/swim/rumour.ts',
        find: '  learn(state, message.sender, now, out);\n',
        replace:
          '  learn(state, message.sender, now, out);\n' +
          '  const speaker = state.members.get(message.sender.id);\n' +
          '  // What the dead have to say is out of date.\n' +
          '  if (speaker !== undefined && !isLive(speaker.state)) return;\n',
      },
    ],
  },
  // hashicorp/memberlist `suspectNode`, al8n/memberlist #197 (a running timer is confirmed at any incarnation).
  // X was accused at 5 by three members and has refuted. Now one alone accuses it at 6, while the old accusations are
  // still on their way: they confirm the new one. X has a sixth of its time, and is held dead after a short pause.
  {
    id: 'P307',
    tier: 2,
    violates: ['MEMB'],
    note: 'an accusation that was refuted long ago confirms the next one',
    edits: [
      {
        file: 'src/core/swim/suspicion.ts',
        find: 'if (suspicion === undefined || suspicion.incarnation !== accusation.incarnation) return false;',
        replace: 'if (suspicion === undefined) return false;',
      },
    ],
  },
];

const nodeRows: readonly MutantRow[] = [
  // redpanda-data/redpanda #31642 (nothing looks at the commit index again once a flush has caught up).
  // Durability is switched from `unsafe` to `durable` while writes are not synced yet: logs say that they keep nothing,
  // which is true. A moment later all is synced, but Raft is not told: no log counts, and nothing is committed again.
  {
    id: 'P308',
    tier: 2,
    violates: ['LIVE', 'AVAIL'],
    note: 'Raft hears what its log keeps when the setting changes, and not when the log has caught up with it',
    edits: [
      {
        file: 'src/node/settings.ts',
        find: 'if (group.raft.durability === durability && group.raft.kept === kept) continue;',
        replace: 'if (group.raft.durability === durability) continue;',
      },
    ],
  },
  // cockroachdb/cockroach #4317 (the leader is not more likely to be right than the others).
  // The leader's state is the wrong one: both followers are told that they are right, and it goes on serving. Or a follower's
  // is: the leader stays contradicted, no snapshot of its own is vouched for, and its log grows until it refuses writers.
  {
    id: 'P309',
    tier: 2,
    violates: ['SMS', 'LIN', 'AVAIL'],
    note: 'a leader tells everybody which state the majority has, and does not heed it itself',
    edits: [
      {
        file: 'src/core/hashes/step.ts',
        find: 'const testimonies = [{ member: config.self, chain: applied, isTold: false }];',
        replace: 'const testimonies = [{ member: config.self, chain: applied, isTold: true }];',
      },
    ],
  },
  // redis/redis #91, #1687 (the soft limit counts seconds above it, not seconds without progress).
  // A client has asked for many large values and reads them over a slow line without a pause. It takes longer than
  // `slowReaderMs` until all is taken: it is cut off in the middle, with its answers, and so at each new attempt.
  {
    id: 'P310',
    tier: 2,
    violates: ['AVAIL', 'LIVE'],
    note: 'a client that reads all the time, but needs long for it, is closed like one that reads nothing',
    edits: [
      {
        file: 'src/node/connections.ts',
        find: 'if (unsent < connection.unsentBefore) connection.stuckSince = now;',
        replace: 'if (unsent === 0) connection.stuckSince = now;',
      },
    ],
  },
  // cesanta/mongoose #2592, oven-sh/bun #26719 (a closing connection drops the answers to what came before).
  // A write is on its way to a majority when the node is told to stop, or when bytes follow on the same connection that
  // are no frame: it is closed in that very turn, and the write is committed without anybody being told.
  {
    id: 'P311',
    tier: 2,
    violates: ['AVAIL', 'LIVE'],
    note: 'a connection that is to be closed is closed with requests on it that have no answer yet',
    edits: [
      {
        file: 'src/node/connections.ts',
        find: 'if (connection.isClosing && connection.slots.pending === 0) {',
        replace: 'if (connection.isClosing) {',
      },
    ],
  },
  // CockroachDB (`refreshProposals`, `reasonNewLeader`: who waits must go on when any leader is known, not only ours).
  // Requests wait on a node while an election is held, and another one wins. Nothing wakes them, and whatever comes
  // later waits behind them: as long as clients go on asking, this node answers nobody, though it knows the leader.
  {
    id: 'P312',
    tier: 2,
    violates: ['LIVE', 'AVAIL'],
    note: 'requests that waited for a leader go on only where their own node becomes it',
    edits: [
      {
        file: 'src/node/route.ts',
        find: 'if (!isLeading(group) && group.raft.leader === NOBODY) return;',
        replace: 'if (!isLeading(group)) return;',
      },
    ],
  },
  // redis/redis #12976 (clients are evicted by what they owed when they were last looked at).
  // Many clients read large answers steadily and never have nothing left to read: what each owed after its last answer
  // adds up to more than the bound, though most of it was taken long ago. Healthy connections are cut off, one by one.
  {
    id: 'P313',
    tier: 2,
    violates: ['AVAIL', 'LIVE'],
    note: 'when too much is owed to all readers those are closed who once were owed most, whatever they took since',
    edits: [
      {
        file: 'src/node/connections.ts',
        find: '    for (const connection of this.#rows.values()) this.#look(connection);\n',
        replace: '',
      },
    ],
  },
  // AsyncHttpClient #784 (a timeout is reported though the response has come in time).
  // A node stands still for longer than a request may take. The acknowledgements that commit its writes lie in its mail,
  // but first everybody who waits is told that the outcome is unknown, and readers are refused: after each such pause.
  {
    id: 'P314',
    tier: 2,
    violates: ['AVAIL', 'LIVE'],
    note: 'whoever wakes up gives up all requests that are old by now before it has read its mail',
    edits: [
      {
        file: 'src/node/turn.ts',
        find: '  expireRequests(node); // who has waited too long is told so\n',
        replace: '',
      },
      {
        file: 'src/node/turn.ts',
        find: '  takeInputs(node); // bytes become requests',
        replace:
          '  expireRequests(node); // who has waited too long is told so\n' +
          '  takeInputs(node); // bytes become requests',
      },
    ],
  },
  // logcabin/logcabin #90, eclipse-ee4j/glassfish-grizzly #2175 (timeouts by a clock that can be set).
  // The wall clock is set back by an hour. For that hour no request times out: who asked a node that is cut off hears
  // nothing, slow readers keep their memory, and a lost store's successor gets no vote.
  {
    id: 'P315',
    tier: 2,
    violates: ['LIVE', 'AVAIL'],
    note: 'the wall clock says when to look for requests that have waited too long: set back, it stops that',
    edits: [
      {
        file: 'src/node/patience.ts',
        find:
          "  if (node.phase !== 'serving' || node.now < node.nextSweep) return;\n" +
          '  node.nextSweep = millis(node.now + SWEEP_MS);\n',
        replace:
          "  if (node.phase !== 'serving' || node.wall < node.nextSweep) return;\n" +
          '  node.nextSweep = millis(node.wall + SWEEP_MS);\n',
      },
    ],
  },
];

export const THIRD_SWIM_MUTANTS = swimRows.map((row) => newMutant(row, 'swim'));
export const THIRD_NODE_MUTANTS = nodeRows.map((row) => newMutant(row, 'cluster'));
