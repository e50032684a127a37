/** A story in which leaders add connections, move their groups, and close the connections again. */
import type { RaftGroup } from '#src/protocol/group.js';
import type { RpcChannel } from '#src/rpc/transport.js';
import { MoveWatch } from '#src/testing/sim/invariants/move-watch.js';
import { check } from '#src/testing/sim/invariants/violation.js';
import type { SimMember } from '#src/testing/sim/sim-member.js';
import type { SimProcess } from '#src/testing/sim/time/sim-process.js';
import { MemoryLedger } from './ledgers.js';
import type { Stage } from './stage.js';

const FOLLOWERS = 2;
const ROUNDS = 2;
const FAULTS_PER_PHASE = 3;
/** Several writers keep several requests of their group in flight. */
const WRITERS_PER_GROUP = 3;
const SATURATED_PERCENT = 70;

/** Each begins a fault, and returns the function that ends it. */
const FAULTS: readonly ((stage: Stage, target: SimMember) => (() => void) | undefined)[] = [
  (_stage, target) => {
    target.kill();
    return () => target.start();
  },
  (_stage, target) => {
    target.losePower();
    return () => target.start();
  },
  (stage, target) => {
    const ends = [target.id, stage.pick(stage.othersThan(target)).id] as const;
    const link = stage.world.network.link(...ends);
    link.cut();
    return () => link.restore();
  },
  ({ world }, { process }) => {
    world.network.reset((client, server) => client === process || server === process, 50_000);
    return undefined;
  },
  (stage, { id }) => {
    stage.world.network.requestMoves(id, stage.pick(['client', 'server'] as const));
    return undefined;
  },
];

/** The I/O threads that the channels for entries report, and the channels that were asked. */
class Threads {
  /** With 0, all channels are on the main thread. */
  count = 0;
  readonly #stage: Stage;
  readonly #owners = new Map<RpcChannel, SimProcess>();

  constructor(stage: Stage) {
    this.#stage = stage;
    const random = stage.world.random('load');
    stage.world.network.loadOf = (channel, process) => {
      this.#owners.set(channel, process);
      if (this.count === 0) return undefined;
      return { threads: this.count, isSaturated: random.chance(SATURATED_PERCENT) };
    };
  }

  /** The most connections for entries that one server has open. */
  get mostConnections(): number {
    const open = [...this.#owners].filter(([{ state }]) => state === 'ready');
    const countOf = ({ process }: SimMember): number =>
      open.filter(([, owner]) => owner === process).length;
    return Math.max(...this.#stage.members.map(countOf));
  }
}

/** Writes to one group. The result stops that, and checks that each write was applied once. */
function writeTo(stage: Stage, group: RaftGroup): () => Promise<void> {
  const client = stage.client(group);
  const replies = new Set<number>();
  const stops = Array.from({ length: WRITERS_PER_GROUP }, () =>
    stage.repeat(100 + stage.random.below(200), async () => {
      const { message } = await client.io().send('add');
      const count = Number(Buffer.from(message!).toString());
      check(!replies.has(count), 'applied once', () => `two writes got the number ${count}`);
      replies.add(count);
    }),
  );
  const hasAll = ({ server }: SimMember): boolean =>
    (server?.findDivision(group.groupId)?.stateMachine as MemoryLedger)?.count === replies.size;
  return async () => {
    for (const stop of stops) await stop();
    const what = `each member has exactly ${replies.size} writes`;
    await stage.until('applied once', what, 60_000, () => stage.members.every(hasAll));
  };
}

/** In this story no appender is replaced within a term, so each unbroken stream is awaited. */
function watchMoves(stage: Stage): void {
  const watch = new MoveWatch((old) => old.isUnbroken);
  let violation: Error | undefined;
  stage.world.network.observeSent = (departure) => {
    violation ??= watch.check(departure);
  };
  stage.invariants.add(() => {
    if (violation !== undefined) throw violation;
  });
}

async function injectFaults(stage: Stage): Promise<void> {
  for (let fault = 0; fault < FAULTS_PER_PHASE; fault++) {
    await stage.sleep(stage.random.below(2000));
    const end = stage.pick(FAULTS)(stage, stage.pick(stage.members));
    await stage.sleep(stage.random.below(2500));
    end?.();
  }
}

/** Groups change their connection under faults and with entries in flight, and keep their order. */
export async function movingGroups(stage: Stage): Promise<void> {
  watchMoves(stage);
  const threads = new Threads(stage);
  // The priority gathers the leaders on one server, where the groups share connections.
  await stage.start(
    (_id, { fileSystem }) => new MemoryLedger(fileSystem, () => undefined),
    {},
    [1, 0, 0],
  );
  const groups: RaftGroup[] = [];
  for (let left = stage.pick([4, 6]); left > 0; left--)
    groups.push(await stage.addGroup(`${left}`));
  // Slow disks delay the replies, so that most moves find entries in flight.
  for (const { disk } of stage.members)
    disk.slowUs.add({ us: 20_000 + stage.random.below(40_000) });
  const finishes = groups.map((group) => writeTo(stage, group));
  const until = (what: string, isSo: () => boolean): Promise<void> =>
    stage.until('connections follow the load', what, 30_000, isSo);
  for (let round = 0; round < ROUNDS; round++) {
    threads.count = stage.pick([2, 3, 4]);
    await injectFaults(stage);
    await until('a leader adds a connection', () => threads.mostConnections > FOLLOWERS);
    threads.count = stage.pick([0, 2]);
    await injectFaults(stage);
    threads.count = 0;
    await until('the added connections close', () => threads.mostConnections <= FOLLOWERS);
  }
  for (const finish of finishes) await finish();
}
