/** Bugs in SWIM. */
import { mutantsOf } from './mutant.ts';

export const SWIM_MUTANTS = mutantsOf('swim', [
  {
    id: 'G01',
    tier: 1,
    violates: ['MEMB'],
    note: 'a refutation goes one above its own incarnation, not above the one it refutes',
    edits: [
      {
        file: 'src/core/swim/rumour.ts',
        find: 'state.incarnation = claim.incarnation + 1;',
        replace: 'state.incarnation++;',
      },
    ],
  },
  {
    id: 'G02',
    tier: 1,
    violates: ['MEMB'],
    note: '"alive" overrides a record with the same incarnation',
    edits: [
      {
        file: 'src/core/swim/members.ts',
        find: 'return RANK[claim.state] > RANK[held.state];',
        replace: "return RANK[claim.state] > RANK[held.state] || claim.state === 'alive';",
      },
    ],
  },
  {
    id: 'G05',
    tier: 1,
    violates: ['MEMB'],
    note: 'a stale "alive" cancels the suspicion timer',
    edits: [
      {
        file: 'src/core/swim/members.ts',
        find: `  const held = state.members.get(claim.id);
  if (held === undefined) {
`,
        replace: `  const held = state.members.get(claim.id);
  if (claim.state === 'alive') state.suspicions.delete(claim.id);
  if (held === undefined) {
`,
      },
    ],
  },
  {
    id: 'G06',
    tier: 1,
    violates: ['MEMB'],
    note: 'the timer of a suspicion acts though that suspicion was refuted',
    edits: [
      {
        file: 'src/core/swim/suspicion.ts',
        find: "    if (member.state !== 'suspect' || member.incarnation !== suspicion.incarnation) continue;\n",
        replace: '',
      },
    ],
  },
  {
    id: 'G10',
    tier: 2,
    violates: ['MEMB'],
    also: ['liveness'],
    note: 'a member that left cannot return from another address',
    edits: [
      {
        file: 'src/core/swim/members.ts',
        find: "  if (held.state === 'left') return true;\n",
        replace: '',
      },
    ],
  },
  {
    id: 'G16',
    tier: 2,
    violates: ['MEMB'],
    also: ['swim-completeness'],
    note: 'the round does not advance',
    edits: [
      {
        file: 'src/core/swim/probe.ts',
        find: '  state.cursor++;\n  return id;',
        replace: '  return id;',
      },
    ],
  },
  {
    id: 'G17',
    tier: 1,
    violates: ['MEMB'],
    note: 'a member is suspected before the indirect probes time out',
    edits: [
      {
        file: 'src/core/swim/step.ts',
        find: '  if (helpersAtMs <= now) askHelpers(state, now, out);\n',
        replace: `  if (helpersAtMs <= now) {
    askHelpers(state, now, out);
    finishProbe(state, now, out);
  }
`,
      },
    ],
  },
  {
    id: 'G19',
    tier: 1,
    violates: ['MEMB'],
    note: 'a restarted member begins at its first incarnation and does not rise above its past',
    edits: [
      {
        file: 'src/core/swim/rumour.ts',
        find: '  if (claim.incarnation !== state.incarnation) return claim.incarnation > state.incarnation;\n',
        replace: '  if (claim.incarnation !== state.incarnation) return false;\n',
      },
    ],
  },
  {
    id: 'G20',
    tier: 2,
    violates: ['MEMB'],
    note: 'a suspicion of a forgotten member adds it again',
    edits: [
      {
        file: 'src/core/swim/members.ts',
        find: "claim.state === 'alive' && claim.incarnation > 0;",
        replace: "(claim.state === 'alive' || claim.state === 'suspect') && claim.incarnation > 0;",
      },
    ],
  },
  {
    id: 'G22',
    tier: 2,
    violates: ['MEMB'],
    note: 'a repeated suspicion from one member counts as a confirmation',
    edits: [
      {
        file: 'src/core/swim/suspicion.ts',
        find: '  if (accusers.includes(accusation.accuser)) return false;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'G23',
    tier: 1,
    violates: ['LIVE'],
    note: 'dead members are never contacted again',
    edits: [
      {
        file: 'src/core/swim/exchange.ts',
        find: '  if (turn % reachEveryPeriods === 0) askOneOf(state, unreachable(state), out);\n',
        replace: '',
      },
    ],
  },
  {
    id: 'X60',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'any ack completes the current probe',
    edits: [
      {
        file: 'src/core/swim/probe.ts',
        find: '  if (probe !== null && answers(ack, probe)) {\n',
        replace: '  if (probe !== null) {\n',
      },
    ],
  },
  {
    id: 'X61',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'an answered probe stays open',
    edits: [
      {
        file: 'src/core/swim/probe.ts',
        find: '    state.probe = null;\n    improveHealth(state);\n',
        replace: '    improveHealth(state);\n',
      },
    ],
  },
  {
    id: 'X62',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'the relay of an indirect probe does not forward the ack',
    edits: [
      {
        file: 'src/core/swim/probe.ts',
        find: "  answerRequest(state, 'ack', relay, out);\n",
        replace: '',
      },
    ],
  },
  {
    id: 'X63',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'a silent member is declared dead at once',
    edits: [
      {
        file: 'src/core/swim/probe.ts',
        find: "  learn(state, { id, state: 'suspect', incarnation, address, accuser }, now, out);\n",
        replace:
          "  learn(state, { id, state: 'dead', incarnation, address, accuser }, now, out);\n",
      },
    ],
  },
  {
    id: 'X64',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'a suspicion never ends',
    edits: [
      {
        file: 'src/core/swim/suspicion.ts',
        find: "    verdicts.push({ id, state: 'dead', incarnation, address, accuser: NOBODY });\n",
        replace: '',
      },
    ],
  },
  {
    id: 'X65',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'a member never refutes a suspicion',
    edits: [
      {
        file: 'src/core/swim/rumour.ts',
        find: '  if (state.left || !contradictsUs(state, claim)) return;\n',
        replace: '  if (claim.incarnation >= 0) return;\n',
      },
    ],
  },
  {
    id: 'X66',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'a refuted suspicion is refuted again',
    edits: [
      {
        file: 'src/core/swim/rumour.ts',
        find: '  if (claim.incarnation !== state.incarnation) return claim.incarnation > state.incarnation;\n',
        replace: '  if (claim.incarnation > state.incarnation) return true;\n',
      },
      {
        file: 'src/core/swim/rumour.ts',
        find: '  state.incarnation = claim.incarnation + 1;\n',
        replace: '  state.incarnation = Math.max(state.incarnation, claim.incarnation) + 1;\n',
      },
    ],
  },
  {
    id: 'X67',
    tier: 'directed',
    violates: ['MEMB'],
    note: '"dead" overrides every record',
    edits: [
      {
        file: 'src/core/swim/members.ts',
        find: 'export function supersedes(claim: Update, held: Member): boolean {\n',
        replace: `export function supersedes(claim: Update, held: Member): boolean {
  if (claim.state === 'dead' && held.state !== 'dead' && held.state !== 'left') return true;
`,
      },
    ],
  },
  {
    id: 'X68',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'a member never learns that it was declared dead',
    edits: [
      {
        file: 'src/core/swim/exchange.ts',
        find: `  send(state, sender, { kind: 'gossip', sequence: 0, subject: NOBODY }, out);
}`,
        replace: '}',
      },
    ],
  },
  {
    id: 'X69',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'a member that left can be suspected',
    edits: [{ file: 'src/core/swim/members.ts', find: '  left: 3,\n', replace: '  left: 0.5,\n' }],
  },
  {
    id: 'X70',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'an id is bound to no address',
    edits: [
      {
        file: 'src/core/swim/members.ts',
        find: "  if (held.state === 'left') return true;\n",
        replace: "  if (held.state !== 'dead') return true;\n",
      },
    ],
  },
  {
    id: 'X71',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'updates are gossiped twice as often as configured',
    edits: [
      {
        file: 'src/core/swim/gossip.ts',
        find: '  if (broadcast.transmissions >= transmissionsMax(state)) state.broadcasts.delete(broadcast.id);\n',
        replace:
          '  if (broadcast.transmissions >= 2 * transmissionsMax(state)) state.broadcasts.delete(broadcast.id);\n',
      },
    ],
  },
  {
    id: 'X72',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'members never exchange their tables',
    edits: [
      {
        file: 'src/core/swim/exchange.ts',
        find: "  sendTable(state, sync.sender, 'table', out);\n",
        replace: '',
      },
    ],
  },
  {
    id: 'X73',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'a ping does not tell a suspect about the suspicion',
    edits: [
      {
        file: 'src/core/swim/gossip.ts',
        find: "  if (held !== undefined && held.state !== 'alive') required.push(recordOf(state, held, 0));\n",
        replace: '',
      },
    ],
  },
  {
    id: 'X74',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'dead members are forgotten at once',
    edits: [
      {
        file: 'src/core/swim/members.ts',
        find: '    return isDown && now - member.sinceMs >= forgetAfterMs;\n',
        replace: '    return isDown;\n',
      },
    ],
  },
  {
    id: 'X75',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'a repeated suspicion restarts its timer',
    edits: [
      {
        file: 'src/core/swim/members.ts',
        find: '      if (confirms(state, claim, held, now)) spread(state, claim.id);\n',
        replace: `      if (confirms(state, claim, held, now)) spread(state, claim.id);
      if (claim.state === 'suspect' && held.state === 'suspect') armSuspicion(state, claim, now);
`,
      },
    ],
  },
  {
    id: 'X76',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'dead members keep their address forever',
    edits: [
      {
        file: 'src/core/swim/members.ts',
        find: "  return held.state === 'dead' && now - held.sinceMs >= state.config.reclaimAfterMs;\n",
        replace: '  return false;\n',
      },
    ],
  },
  {
    id: 'X77',
    tier: 'directed',
    violates: ['MEMB'],
    note: "a member's own pause counts against the others",
    edits: [
      { file: 'src/core/swim/step.ts', find: '    compensateStall(state, now);\n', replace: '' },
    ],
  },
  {
    id: 'X78',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'a confirmation does not shorten the suspicion timeout',
    edits: [
      {
        file: 'src/core/swim/suspicion.ts',
        find: '  suspicion.deadlineMs = Math.max(now, armedAtMs + timeoutMs);\n',
        replace: '',
      },
    ],
  },
  {
    id: 'X79',
    tier: 'directed',
    violates: ['MEMB'],
    note: 'the local health score never rises',
    edits: [
      {
        file: 'src/core/swim/health.ts',
        find: '  state.health = Math.min(state.config.healthMax, state.health + by);\n',
        replace: '',
      },
    ],
  },
]);
