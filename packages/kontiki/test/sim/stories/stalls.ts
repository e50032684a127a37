import { StoreClient, StoreStateMachine } from '#src/recipes/index.js';
import { healthOf } from '#src/server/monitoring/health.js';
import { check } from '#src/testing/sim/invariants/violation.js';
import { type Hook, MemoryLedger, Writer } from './ledgers.js';
import type { Stage } from './stage.js';

const never = <T>() => new Promise<T>(() => undefined);

/** A leader whose disk or state machine hangs gives way before a default lock expires, for good. */
export async function hungLeader(stage: Stage): Promise<void> {
  const cause = stage.pick(['disk', 'state machine', 'read']);
  const priority = cause === 'read' ? 0 : stage.random.below(2);
  const minMs = cause === 'read' ? 150 : stage.pick([150, 1000]);
  const leader = await stage.start(
    (_id, { fileSystem: fs }) => new StoreStateMachine({ fs, sequentialApplies: true }),
    { 'raft.server.rpc.timeout.min': minMs, 'raft.server.rpc.timeout.max': 2 * minMs },
    [priority, 0, 0],
  );
  const store = new StoreClient(stage.client(), { runtime: stage.user });
  const lock = await stage.settle('a lock', store.lock('held'));
  await stage.sleep(1000 + stage.random.below(4000));
  const reasons: string[] = [];
  stage.readers.add((line) => reasons.push(...(/LOG_STALLED|NO_PROGRESS/.exec(line) ?? [])));
  if (cause === 'disk') leader.disk.slowUs.add({ us: 1e9 });
  else if (cause === 'read') leader.division!.inspection!.log.read = never;
  else leader.division!.stateMachine.applyTransaction = never;
  if (cause === 'state machine' && stage.random.chance(30))
    stage.pick(stage.othersThan(leader)).kill();
  stage.invariants.add(() =>
    check(lock.isHeld, 'hands over', () => `the lock is lost after the ${cause} hung`),
  );
  await stage.sleep(12_000);
  const successor = await stage.whenLed();
  const term = successor.division!.currentTerm;
  // The other reason would not work with followers that report no progress, such as Ratis.
  const isByLog = cause !== 'disk' || reasons[0] === 'LOG_STALLED';
  check(isByLog, 'says why', () => `the disk hangs, and the leader gives way for ${reasons}`);
  await stage.sleep(12_000);
  check(
    successor.division!.currentTerm === term,
    'stable leader',
    () => 'the leadership moves again',
  );
  if (cause === 'read') return;
  // The server itself would check its certificates by the real clock.
  const server = { id: leader.id, groupIds: [0], findDivision: () => leader.division };
  const [{ reason }] = healthOf(server as never).groups;
  check(
    reason?.includes(cause) === true,
    'says why',
    () => `the ${cause} hangs, and the reason is: ${reason}`,
  );
}

/**
 * A leader that cannot start writes, or hides from its followers what it cannot apply, gives way.
 */
export async function idleFollowers(stage: Stage): Promise<void> {
  const hung = stage.pick(['start', 'apply']);
  let stuck: string | undefined;
  const leader = await stage.start(
    (id, { fileSystem }) =>
      new MemoryLedger(fileSystem, (step) => (id === stuck && step === hung ? never() : undefined)),
    { 'raft.server.read.read-index.type': 'APPLIED_INDEX' },
  );
  stuck = leader.id;
  const writer = new Writer(stage);
  await stage.until('hands over', 'writes succeed', 25_000, () => writer.count > 3);
}

/** Applies that take several timeouts on all members, and differ a little, cause no election. */
export async function slowEverywhere(stage: Stage): Promise<void> {
  const baseMs = stage.pick([500, 4000, 20_000]);
  const leader = await stage.start((_id, { fileSystem, runtime }) => {
    const hook: Hook = (step) =>
      step === 'apply'
        ? new Promise((done) =>
            runtime.timers.schedule(baseMs + stage.random.below(baseMs / 2), done),
          )
        : undefined;
    return new MemoryLedger(fileSystem, hook);
  });
  const term = leader.division!.currentTerm;
  const writer = new Writer(stage);
  await stage.sleep(5 * baseMs);
  await writer.finish();
  check(
    leader.division!.currentTerm === term,
    'stable leader',
    () => `applies of ${baseMs} ms cause an election`,
  );
}
