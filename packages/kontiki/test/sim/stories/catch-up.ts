import { check } from '#src/testing/sim/invariants/violation.js';
import { countOf, DurableLedger, type Hook, MemoryLedger, Writer } from './ledgers.js';
import { filesOf, SHORT_LOG, type Stage } from './stage.js';

const STATE_BYTES = 200_000;
/** Longer than the timeouts of a request, an election, a chunk and a place in the queue. */
const SLOW_MS = [0, 4000, 35_000];

/** While writes go on, a member catches up with one snapshot, however slow each step is. */
export async function catchUp(stage: Stage): Promise<void> {
  const kind = stage.pick(['memory', 'memory', 'durable', 'fetched']);
  const delays: Record<string, number> = {};
  let loads = 0;
  const leader = await stage.start(
    (_id, { fileSystem, runtime }) => {
      const hook: Hook = (step) => {
        if (step === 'load') loads++;
        return delays[step]
          ? new Promise((done) => runtime.timers.schedule(delays[step]!, done))
          : undefined;
      };
      if (kind === 'memory') return new MemoryLedger(fileSystem, hook, STATE_BYTES);
      const source = () => stage.leader?.division?.stateMachine;
      return Object.assign(new DurableLedger(fileSystem, hook, STATE_BYTES), { source });
    },
    {
      ...SHORT_LOG,
      'raft.server.log.appender.install.snapshot.enabled': kind !== 'fetched',
      'raft.server.log.appender.snapshot.chunk.size.max': '256KB',
    },
  );
  const late = stage.pick(stage.othersThan(leader));
  late.kill();
  const writer = new Writer(stage);
  await stage.sleep(15_000);
  const link = stage.world.network.link(leader.host, late.host);
  link.bytesPerSecond = STATE_BYTES / stage.pick([0.1, 15, 40]);
  late.start();
  await stage.until('progress', 'the start', 5000, () => late.server!.isStarted);
  Object.assign(delays, { save: stage.pick(SLOW_MS), load: stage.pick(SLOW_MS) });
  loads = 0;
  await stage.until('catches up', `${late.id} has the last write (${kind})`, 240_000, () => {
    return (
      late.division!.appliedIndex >= leader.division!.appliedIndex && countOf(late) >= writer.count
    );
  });
  check(loads === 1, 'catches up', () => `${late.id} has loaded ${loads} snapshots (${kind})`);
  await writer.finish();
  await stage.sleep(5000 + delays.save!);
  const left = filesOf(leader, /\/log_\d|\/tmp\//).map(([path]) => path);
  const isShort = left.length < 6 + delays.save! / 1000 && !left.join().includes('/tmp/');
  check(isShort, 'bounded log', () => `after the transfer the leader keeps ${left}`);
}

/** A member that never finishes its load does not fill the leader's disk. */
export async function boundedLog(stage: Stage): Promise<void> {
  const hook: Hook = (step) => (step === 'load' ? new Promise(() => undefined) : undefined);
  const limit = 1000 + stage.random.below(2000);
  const options = { ...SHORT_LOG, 'kontiki.server.log.catch-up.byte-limit': limit };
  const leader = await stage.start(
    (_id, { fileSystem }) => new MemoryLedger(fileSystem, hook),
    options,
  );
  const late = stage.pick(stage.othersThan(leader));
  late.kill();
  new Writer(stage, 50);
  await stage.sleep(5000);
  late.start();
  await stage.sleep(20_000);
  const bytes = filesOf(leader, /\/log_/).reduce((sum, [, { length }]) => sum + length, 0);
  check(
    bytes > limit - 512 && bytes < limit + 2500,
    'bounded log',
    () => `${bytes} bytes for a limit of ${limit}`,
  );
}

/** A member that has missed little of a large database gets entries, and no copy. */
export async function shortAbsence(stage: Stage): Promise<void> {
  let copies = 0;
  const leader = await stage.start((_id, { fileSystem }) => {
    const ledger = new DurableLedger(fileSystem, (step) => void (step === 'save' && copies++));
    ledger.durableApi.sizeBytes = STATE_BYTES;
    return ledger;
  }, SHORT_LOG);
  const writer = new Writer(stage, 50);
  const late = stage.pick(stage.othersThan(leader));
  late.kill();
  await stage.sleep(5000);
  late.start();
  await writer.finish();
  check(copies === 0, 'catches up', () => `${copies} copies for ${writer.count} entries`);
}

/** A new member that pauses late in a long catch-up is still added, at the first attempt. */
export async function slowNewcomer(stage: Stage): Promise<void> {
  const leader = await stage.start(
    (_id, { fileSystem }) => new MemoryLedger(fileSystem, () => undefined, STATE_BYTES),
    { ...SHORT_LOG, 'raft.server.log.appender.snapshot.chunk.size.max': '1KB' },
  );
  const writer = new Writer(stage, 500);
  await stage.sleep(30_000);
  const newcomer = stage.startNewcomer();
  stage.world.network.link(leader.host, newcomer.host).bytesPerSecond = STATE_BYTES / 90;
  await stage.sleep(1000);
  const peers = stage.members.map(({ peer }) => peer);
  const adding = stage
    .client()
    .admin()
    .setConfiguration(peers)
    .then(() => undefined, String);
  await stage.sleep(60_000);
  newcomer.process!.freeze();
  await stage.sleep(8500 + stage.random.below(1000));
  newcomer.process!.thaw();
  const failure = await stage.settle('the change of members', adding, 400_000);
  check(failure === undefined, 'catches up', () => `${newcomer.id} was not added: ${failure}`);
  await writer.finish();
}
