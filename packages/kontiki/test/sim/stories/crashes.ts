import { check } from '#src/testing/sim/invariants/violation.js';
import type { SimMember } from '#src/testing/sim/sim-member.js';
import {
  DurableLedger,
  encodeRow,
  type Hook,
  MemoryLedger,
  PositionLedger,
  Writer,
} from './ledgers.js';
import { filesOf, SHORT_LOG, type Stage } from './stage.js';

const LEFTOVER =
  /\/tmp\/(copy|snapshot)-|\/sm\/.*\.(tmp|incoming|replaced|verified)\b|durable-state\/.*\.md5$/;

/** Resolves at one of the next operations on the files of a member's state. */
async function whenBusy(
  stage: Stage,
  member: SimMember,
  pattern: RegExp,
  operations: number,
): Promise<void> {
  let left = 1 + stage.random.below(operations);
  const watch = ({ path }) => void (pattern.test(path) && left--);
  member.disk.faults.add(watch);
  await stage.sleep(8000, () => left <= 0);
  member.disk.faults.delete(watch);
}

async function restart(stage: Stage, member: SimMember): Promise<void> {
  member.start();
  await stage.until('whole state', `${member.id} starts`, 5000, () => member.server!.isStarted);
  const left = filesOf(member, LEFTOVER).map(([path]) => path);
  check(left.length === 0, 'no leftovers', () => `a start leaves ${left}`);
}

/** Each write is applied once, across crashes in copies, installs and snapshots, and full disks. */
export async function crashes(stage: Stage): Promise<void> {
  const kind = stage.pick(['memory', 'position', 'durable', 'durable', 'fetched']);
  let full: string | undefined;
  await stage.start(
    (id, { fileSystem: fs }) => {
      const error = Object.assign(new Error('it is full'), kind === 'memory' && { code: 'ENOSPC' });
      const hook: Hook = (step) =>
        step === 'apply' && id === full ? Promise.reject(error) : undefined;
      if (kind === 'position') return new PositionLedger({ fs, sequentialApplies: true });
      if (kind === 'memory') return new MemoryLedger(fs, hook);
      return Object.assign(new DurableLedger(fs, hook), {
        source: () => stage.leader?.division?.stateMachine,
      });
    },
    { ...SHORT_LOG, 'raft.server.log.appender.install.snapshot.enabled': kind !== 'fetched' },
  );
  const writer = new Writer(stage, 60);
  const crash = (member: SimMember) =>
    stage.random.chance(50) ? member.kill() : member.losePower();
  for (let round = 0; round < 4; round++) {
    const member = stage.pick(stage.members);
    if (stage.random.chance(25)) full = member.id;
    await whenBusy(stage, member, kind === 'memory' ? /snapshot.*\.tmp/ : /\/sm/, 6);
    crash(member);
    full = undefined;
    await stage.sleep(stage.pick([100, 6000, 6000]));
    await restart(stage, member);
    const isOfSender = stage.random.chance(25);
    const victim = isOfSender ? await stage.whenLed() : member;
    if (isOfSender) await whenBusy(stage, victim, /copy-/, 20);
    else if (kind !== 'fetched' || stage.random.chance(50))
      await whenBusy(stage, victim, /\/sm/, 45);
    // Between the two renames of an install, no state is in place.
    else await stage.sleep(8000, () => filesOf(victim, /\.replaced\//).length > 0);
    crash(victim);
    await restart(stage, victim);
  }
  // All lose the reply to a write that the leader's database has.
  if (kind !== 'fetched') {
    await whenBusy(stage, await stage.whenLed(), /journal/, 1);
    const way = stage.world.network.link((await stage.whenLed()).host, 'user');
    way.cut();
    await stage.sleep(1500);
    for (const member of stage.members) member.kill();
    stage.world.network.reset(() => true, 1);
    await stage.sleep(4000);
    way.restore();
    for (const member of stage.members) member.start();
  }
  await writer.finish();
}

/** A snapshot or a copy with a flipped bit is never loaded. */
export async function flippedBit(stage: Stage): Promise<void> {
  const Ledger = stage.pick([MemoryLedger, DurableLedger]);
  const leader = await stage.start(
    (_id, { fileSystem }) => new Ledger(fileSystem, () => undefined),
    SHORT_LOG,
  );
  const late = stage.pick(stage.othersThan(leader));
  late.kill();
  new Writer(stage, 50);
  await stage.sleep(5000);
  late.start();
  const received = () => filesOf(late, /\/sm\/snapshot\.\d+_\d+(\.d\/ballast)?$/)[0]?.[1];
  await stage.until('catches up', 'a snapshot arrives', 30_000, () => received() !== undefined);
  late.kill();
  received()![0]! ^= 1;
  late.start();
  await stage.sleep(2000);
  check(
    /MD5/.test(String(late.startFailure)),
    'verified',
    () => `${late.id} starts with a corrupt snapshot`,
  );
}

/** A member does not start with the database of another history, so no write is lost. */
export async function foreignDatabase(stage: Stage): Promise<void> {
  const leader = await stage.start(
    (_id, { fileSystem }) => new DurableLedger(fileSystem, () => undefined),
    SHORT_LOG,
  );
  const member = stage.pick(stage.othersThan(leader));
  const writer = new Writer(stage, 50);
  await stage.sleep(stage.pick([500, 5000]));
  member.kill();
  const journal = () => filesOf(member, /durable-state\/journal$/)[0]![1];
  const own = Uint8Array.from(journal());
  const index = stage.pick([1, writer.count, 100_000]);
  journal()
    .fill(0)
    .set(encodeRow({ term: 90, index, count: 0 }));
  member.start();
  await stage.sleep(2000);
  check(member.startFailure !== undefined, 'verified', () => `${member.id} takes a foreign state`);
  member.kill();
  journal().set(own);
  await restart(stage, member);
  await writer.finish();
}
