/**
 * The calm phase. After the chaos phase all members must agree. Scenarios with known outcomes
 * follow.
 *
 * 1. Within `convergencePeriods`, the running members see exactly each other as alive.
 * 2. From then on no running member may be accused (the oracle's `isCalm`).
 * 3. One link is cut. Indirect probes prevent any suspicion.
 * 4. A member crashes, and all see it as dead within `detectionPeriods`. After its restart all see
 *    it as alive.
 * 5. A member leaves, and all see it as left. It returns at a new address, with no grace period.
 *
 * The remaining scenarios allow suspicions, but no false deaths of healthy members:
 *
 * 6. One datagram in ten is lost. No member is declared dead.
 * 7. One member reads datagrams late. The others do not declare each other dead.
 * 8. Two halves are partitioned until each declares the other dead or forgets it (halves.ts).
 * 9. A member crashes, and the others pause in turn, for part of a period or for several. Messages
 *    missed during a pause cause no false death.
 * 10. A member restarts and crashes again while another is partitioned (unseen-return.ts).
 * 11. New members replace old ones until tombstones fill the tables (replacement.ts).
 *
 * All members must agree again after each scenario.
 */
import { assert } from '../../src/base/assert.ts';
import { disagreeingMembers } from './agreement.ts';
import { cutInHalves } from './halves.ts';
import type { SwimMember } from './member.ts';
import { convergencePeriods, detectionPeriods } from './plan.ts';
import { replaceSome } from './replacement.ts';
import {
  agree,
  pickRunning,
  returnPeriods,
  runPeriods,
  runWhile,
  type ScenarioOptions,
} from './scenario-steps.ts';
import { startSlowReads } from './slowness.ts';
import { returnUnseen } from './unseen-return.ts';

/** Covers one period stretched by a bad health score, and the next period. */
const SETTLING_PERIODS = 12;
const FAULT_PERIODS = 60;

export function runScenarios(options: ScenarioOptions): void {
  agree(options, convergencePeriods(options.plan));
  // A ping lost in the chaos phase may still cause a suspicion and a refutation.
  runPeriods(options, SETTLING_PERIODS);
  agree(options, convergencePeriods(options.plan));
  options.say('all agree');
  options.oracle.isCalm = true;
  for (const scenario of options.stream.shuffle([cutOneLink, crashOne, leaveOne]))
    scenario(options);
  options.oracle.isCalm = false;
  for (const scenario of options.stream.shuffle([loseSome, slowOne, cutInHalves]))
    scenario(options);
  pauseInTurn(options);
  returnUnseen(options);
  replaceSome(options);
}

function cutOneLink(options: ScenarioOptions): void {
  const { members, network, stream, plan } = options;
  const ids = members.filter((member) => member.isUp()).map((member) => member.id);
  if (ids.length < 3) return;
  const [from, to] = stream.shuffle(ids);
  options.say(`${from} and ${to} are cut off from each other`);
  network.cut('cut', from!, to!);
  network.cut('cut', to!, from!);
  runPeriods(options, 3 * plan.members);
  network.heal('cut', from!, to!);
  network.heal('cut', to!, from!);
  // Probes in flight may still need a helper that the next scenario stops.
  runPeriods(options, SETTLING_PERIODS);
}

function crashOne(options: ScenarioOptions): void {
  const { members, plan, restart, network, stream } = options;
  const victim = pickRunning(options);
  options.say(`${victim.id} crashes, and the others must detect it`);
  victim.stop();
  // Its host may be gone (silence) or only its process (every send is refused).
  const isRefused = stream.permille(500);
  if (isRefused) for (const { id } of members) network.cut('send-error', id, victim.id);
  const periods = detectionPeriods(plan);
  const late = (): SwimMember[] => disagreeingMembers(members, victim, ['dead', 'forgotten']);
  runWhile(options, periods, () => late().length > 0);
  const ids = late().map((observer) => observer.id);
  const message = `${ids} have not found ${victim.id} dead in ${periods} periods`;
  assert(ids.length === 0, 'swim-completeness', message);
  if (isRefused) for (const { id } of members) network.heal('send-error', id, victim.id);
  restart(victim, false);
  agree(options, returnPeriods(plan));
}

function leaveOne(options: ScenarioOptions): void {
  const { members, plan, restart } = options;
  const victim = pickRunning(options);
  options.say(`${victim.id} will leave and return at a new address`);
  victim.take({ kind: 'leave' });
  const late = (): SwimMember[] => disagreeingMembers(members, victim, ['left', 'forgotten']);
  const periods = detectionPeriods(plan);
  runWhile(options, periods, () => late().length > 0);
  const ids = late().map((observer) => observer.id);
  assert(ids.length === 0, 'swim-accuracy', `${ids} do not see ${victim.id} as left`);
  victim.stop();
  restart(victim, true);
  agree(options, returnPeriods(plan));
}

function loseSome(options: ScenarioOptions): void {
  options.say('a tenth of all datagrams is lost');
  const { oracle, network, plan } = options;
  oracle.isProtected = () => true;
  network.lose(100);
  runPeriods(options, FAULT_PERIODS);
  network.lose(0);
  agree(options, convergencePeriods(plan));
  oracle.isProtected = null;
}

function slowOne(options: ScenarioOptions): void {
  const { oracle, scheduler, stream, plan } = options;
  const member = pickRunning(options);
  options.say(`${member.id} reads datagrams late`);
  oracle.isProtected = (observer, subject) => observer !== member.id && subject !== member.id;
  const lateUs = { min: 100_000, spread: 1_000_000, max: 30_000_000 };
  const end = startSlowReads({ member, scheduler, stream, lateUs });
  runPeriods(options, FAULT_PERIODS);
  end();
  agree(options, convergencePeriods(plan));
  oracle.isProtected = null;
}

const STALLS = 60;

function pauseInTurn(options: ScenarioOptions): void {
  const { oracle, scheduler, stream, plan, restart } = options;
  const victim = pickRunning(options);
  options.say(`${victim.id} crashes, and the others pause in turn`);
  victim.stop();
  oracle.isProtected = (_, subject) => subject !== victim.id;
  for (let nth = 0; nth < STALLS; nth++) {
    const member = pickRunning(options);
    const tenths = stream.permille(800) ? stream.between(1, 9) : stream.between(10, 30);
    member.pause();
    scheduler.runUntil(scheduler.nowUs() + tenths * plan.knobs.probePeriodMs * 100);
    member.resume();
  }
  restart(victim, false);
  agree(options, convergencePeriods(plan));
  oracle.isProtected = null;
}
