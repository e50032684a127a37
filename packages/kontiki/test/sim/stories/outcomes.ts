import { defineStateMachine, NotLeaderException } from '#src/index.js';
import { healthOf } from '#src/server/monitoring/health.js';
import { check } from '#src/testing/sim/invariants/violation.js';
import type { SimMember } from '#src/testing/sim/sim-member.js';
import { filesOf, SHORT_LOG, type Stage } from './stage.js';

/** A follower learns of a difference with a heartbeat, and the leader with the next ones. */
const FOUND_MS = 4000;

function ledgerWith(loses: (index: number) => boolean, isNewer = false) {
  const spec = {
    initial: () => ({ count: 0, lost: 0 }),
    commands: {
      add(state, _: undefined, { index }) {
        if (loses(index)) state.lost++;
        else return ++state.count;
      },
    },
    queries: { state: (state) => state },
  };
  const previous = defineStateMachine(spec);
  return isNewer ? defineStateMachine({ ...spec, version: 2, previous }) : previous;
}
const ledger = ledgerWith(() => false);

const stateOf = ({ division }: SimMember) =>
  ledger.decode(division!.stateMachine.query(ledger.encode('state')) as Uint8Array) as {
    count: number;
    lost: number;
  };
/** The check of a real server's certificates would read the clock. */
function isReady({ id, division }: SimMember): boolean {
  if (division === undefined) return false;
  const server = { id, groupIds: [division.groupId], findDivision: () => division };
  return healthOf(server as never).groups[0]!.isReady;
}

const wasReplaced = (member: SimMember): boolean => filesOf(member, /before-resync/).length > 0;

/** A group under load, whose members can be given code that loses each write. */
async function startLedgers(stage: Stage) {
  const faulty = new Map<string, { fromIndex: number; firstIndex?: number }>();
  const loses = (id: string, index: number): boolean => {
    const fault = faulty.get(id);
    if (fault === undefined || index < fault.fromIndex) return false;
    fault.firstIndex ??= index;
    return true;
  };
  const upgraded = new Set<string>();
  const create = (id, context) =>
    ledgerWith((index) => loses(id, index), upgraded.has(id)).create(context);
  // With a lease, a read causes no heartbeat that would bring a follower the outcomes.
  const options = {
    ...SHORT_LOG,
    'raft.server.read.leader.lease.enabled': stage.random.chance(70),
  };
  await stage.start(create, options, stage.pick([undefined, undefined, [1, 0, 0]]));
  const client = stage.client();
  const written = { count: 0 };
  const write = async (delayMs: number): Promise<void> => {
    await new Promise<void>((resolve) => stage.user.timers.schedule(delayMs, resolve));
    await client.async().send(ledger.encode('add'));
    written.count++;
  };
  // Among writes in flight, a follower can learn of a commit before the leader has its outcome.
  const stop = stage.repeat(stage.pick([200, 500]), () => Promise.all([0, 2, 4, 6, 8].map(write)));
  await stage.sleep(6000);
  const spoil = async ({ id }: SimMember): Promise<number> => {
    const fault = { fromIndex: (await stage.whenLed()).division!.commitIndex + 3 };
    faulty.set(id, fault);
    await stage.until('progress', 'a write', 30_000, () => 'firstIndex' in fault);
    return faulty.get(id)!.firstIndex!;
  };
  return { faulty, upgraded, written, stop, spoil };
}

async function restart(stage: Stage, member: SimMember): Promise<void> {
  member.losePower();
  await stage.sleep(100);
  member.start();
}

/** Reads at one follower between the writes of another client. It must show no lost write. */
function readAt(stage: Stage, { id }: SimMember): () => Promise<void> {
  const client = stage.client();
  return stage.repeat(1, async () => {
    const reply = await client
      .io()
      .sendReadOnly(ledger.encode('state'), { serverId: id })
      .catch((error) => (error instanceof NotLeaderException ? undefined : Promise.reject(error)));
    if (reply === undefined) return;
    const { lost } = ledger.decode(reply.message) as { lost: number };
    check(lost === 0, 'no read of a differing state', () => `${id} has served ${lost} lost writes`);
  });
}

/**
 * One member gets other outcomes. It is found at the first one, and neither serves nor leads until
 * its code is corrected. It then takes the state of the others, unless it has acknowledged writes.
 */
export async function differingOutcomes(stage: Stage): Promise<void> {
  const { faulty, written, stop, spoil } = await startLedgers(stage);
  const leader = await stage.whenLed();
  const wrong = stage.pick(stage.members);
  const index = await spoil(wrong);
  const stopReads = wrong === leader ? undefined : readAt(stage, wrong);
  await stage.sleep(FOUND_MS);
  await stopReads?.();
  const isWithdrawn = (): void => {
    const describe = () => `${wrong.id} is ready or leads, and has lost entry ${index}`;
    check(!isReady(wrong) && !wrong.division!.isLeader, 'a differing member withdraws', describe);
  };
  stage.invariants.add(isWithdrawn);
  const { notes } = await stage.settle('notes', (await stage.whenLed()).division!.diagnostics());
  const found = Object.entries(notes).filter(([key]) => /^(state|outcome)\./.test(key));
  check(
    `${found}` === `state.${wrong.id},outvoted,outcome.${wrong.id},${index}`,
    'found at its entry',
    () => `${wrong.id} has lost entry ${index}, and the leader says ${found}`,
  );
  const transfer = stage.client().admin().transferLeadership(wrong.id, 2000);
  await stage.settle('a transfer', Promise.allSettled([transfer]));
  await stage.sleep(25_000);
  check(!wasReplaced(wrong), 'safe replacement', () => `${wrong.id} still has its wrong code`);
  stage.invariants.delete(isWithdrawn);
  faulty.clear();
  await restart(stage, wrong);
  await stage.sleep(20_000);
  check(
    wasReplaced(wrong) === (wrong !== leader),
    'safe replacement',
    () => `${wrong.id} ${wasReplaced(wrong) ? 'has' : 'has not'} replaced its state`,
  );
  // A member that replays the entry from its log, with its corrected code, needs no resync.
  if (wrong === leader && !isReady(wrong)) {
    const { id } = await stage.whenLed();
    await stage.settle('the resync', wrong.division!.replaceState(id, 0));
  }
  await stage.until('safe replacement', 'all are ready', 30_000, () =>
    stage.members.every(isReady),
  );
  await stop();
  await stage.rest();
  const counts = stage.members.map((member) => stateOf(member).count);
  check(
    counts.every((count) => count === written.count),
    'safe replacement',
    () => `${written.count} writes have left ${counts}`,
  );
}

/** The wrong release shows its fault only while the second member is down for its upgrade. */
export async function newerMajority(stage: Stage): Promise<void> {
  const { faulty, upgraded, written, stop, spoil } = await startLedgers(stage);
  const leader = await stage.whenLed();
  const [first, second] = stage.random.shuffle(stage.othersThan(leader));
  upgraded.add(first!.id).add(second!.id);
  await restart(stage, first!);
  await stage.sleep(FOUND_MS);
  second!.losePower();
  faulty.set(second!.id, { fromIndex: await spoil(first!) });
  await stage.sleep(2 * FOUND_MS);
  second!.start();
  await stage.sleep(30_000);
  const ready = stage.members.filter(isReady).map(({ id }) => id);
  check(`${ready}` === leader.id, 'a differing member withdraws', () => `[${ready}] are ready`);
  // The rollback brings both members back, with every acknowledged write.
  faulty.clear();
  upgraded.clear();
  for (const member of [first!, second!]) {
    await restart(stage, member);
    await stage.until('safe replacement', `${member.id} is ready`, 60_000, () => isReady(member));
  }
  await stop();
  await stage.rest();
  const counts = stage.members.map((member) => stateOf(member).count);
  check(
    counts.every((count) => count === written.count),
    'safe replacement',
    () => `${written.count} writes have left ${counts}`,
  );
}

/** A rollout continues past a member that is not ready. The last good state must survive. */
export async function ignoredOutcomes(stage: Stage): Promise<void> {
  const { written, stop, spoil } = await startLedgers(stage);
  const leader = await stage.whenLed();
  const [first, second] = stage.random.shuffle(stage.othersThan(leader));
  await spoil(first!);
  await stage.sleep(FOUND_MS);
  await spoil(second!);
  await stage.sleep(FOUND_MS + 3000);
  stage.invariants.add(() => {
    const ready = stage.members.filter(isReady).map(({ id }) => id);
    check(`${ready}` === leader.id, 'a differing member withdraws', () => `[${ready}] are ready`);
  });
  await stage.sleep(30_000);
  await stop();
  const { count } = stateOf(leader);
  check(count === written.count, 'safe replacement', () => `${written.count} writes left ${count}`);
  // No restart lets one of the others serve its own state, although no state has a majority.
  stage.invariants.clear();
  stage.invariants.add(() => {
    const ready = stage
      .othersThan(leader)
      .filter(isReady)
      .map(({ id }) => id);
    check(ready.length === 0, 'a differing member withdraws', () => `[${ready}] are ready`);
  });
  for (const member of stage.random.shuffle([second!, leader])) {
    await restart(stage, member);
    await stage.sleep(15_000);
  }
  const isServed = () => stage.leader === leader && isReady(leader);
  await stage.until('progress', 'the state that clients have seen is served', 60_000, isServed);
}
