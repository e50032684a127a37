import { RaftClient } from '#src/client/index.js';
import type { Logger } from '#src/common/logger.js';
import type { SeededRandom } from '#src/common/seeded-random.js';
import type { RaftOptions } from '#src/config/registry.js';
import { createGroup, type RaftGroup } from '#src/protocol/group.js';
import { RaftGroupId } from '#src/protocol/ids.js';
import { createPeer, type RaftPeer } from '#src/protocol/peer.js';
import type { StateMachine } from '#src/statemachine/types.js';
import { BehaviourLogger } from '#src/testing/sim/behaviours.js';
import { check } from '#src/testing/sim/invariants/violation.js';
import { REAL_WORLD } from '#src/testing/sim/real-world.js';
import { SimMember } from '#src/testing/sim/sim-member.js';
import { SimWorld } from '#src/testing/sim/sim-world.js';
import type { SimProcess } from '#src/testing/sim/time/sim-process.js';
import type { SimMachineContext } from '#src/testing/sim/workload.js';

/** Snapshots follow each other within seconds, and each purges the log. */
export const SHORT_LOG: RaftOptions = {
  'raft.server.log.segment.size.max': '512',
  'raft.server.log.purge.gap': 1,
  'raft.server.snapshot.auto.trigger.threshold': 25,
};

const OPTIONS: RaftOptions = {
  'raft.server.rpc.timeout.min': 1000,
  'raft.server.rpc.timeout.max': 2000,
  'raft.server.log.preallocated.size': '0',
  'raft.server.log.log-metadata.enabled': false,
};

type Create = (id: string, context: SimMachineContext) => StateMachine;

/** Three servers in virtual time, for a story that decides what happens to them. */
export class Stage {
  readonly world: SimWorld;
  readonly random: SeededRandom;
  /** The process of the clients. */
  readonly user: SimProcess;
  readonly members: SimMember[] = [];
  /** Checked after each event. */
  readonly invariants = new Set<() => void>();
  /** Each gets the lines that the servers log. */
  readonly readers = new Set<(line: string) => void>();
  readonly #logger: BehaviourLogger;
  #group!: RaftGroup;
  #machine!: { create: Create; options: RaftOptions };
  #failure: unknown;

  constructor(seed: number, logger?: (nowMs: () => number) => Logger) {
    this.world = new SimWorld(seed, [50, 5000]);
    this.random = this.world.random('story');
    this.user = this.world.startProcess('user');
    this.#logger = new BehaviourLogger(logger?.(() => this.nowMs));
  }

  get nowMs(): number {
    return this.world.loop.nowUs / 1000;
  }

  /** The one with the highest term. */
  get leader(): SimMember | undefined {
    const leaders = this.members.filter(({ division }) => division?.isLeaderReady);
    return leaders.sort((a, b) => b.division!.currentTerm - a.division!.currentTerm)[0];
  }

  pick<T>(choices: readonly T[]): T {
    return this.random.pick(choices) as T;
  }

  othersThan(...members: (SimMember | undefined)[]): SimMember[] {
    return this.members.filter((member) => !members.includes(member));
  }

  async start(
    create: Create,
    options: RaftOptions = {},
    priorities = [0, 0, 0],
  ): Promise<SimMember> {
    const peers = priorities.map((priority, i) =>
      createPeer({ id: `n${i}`, address: `n${i}:1`, priority }),
    );
    this.#group = createGroup(RaftGroupId.parse('simulated-group!'), peers);
    this.#machine = { create, options };
    for (const peer of peers) this.#addMember(peer).start();
    await this.sleep(4000);
    return this.whenLed();
  }

  /** Starts a server that waits to be added to the group. */
  startNewcomer(): SimMember {
    const id = `n${this.members.length}`;
    const member = this.#addMember(createPeer({ id, address: `${id}:1` }));
    member.start(createGroup(this.#group.groupId, []));
    return member;
  }

  #addMember(peer: RaftPeer): SimMember {
    const { create, options } = this.#machine;
    const member = new SimMember(this.world, peer, {
      group: this.#group,
      logger: {
        isEnabled: (level) => this.#logger.isEnabled(level),
        log: (level, line, fields) => {
          for (const read of this.readers) read(line);
          this.#logger.log(level, line, fields);
        },
      },
      hasDataBesideLog: false,
      sources: undefined,
      options: { ...OPTIONS, ...options },
      diskSpeed: { accessUs: [5, 50], syncUs: [50, 3000] },
      stateMachine: (context) => create(peer.id, context),
    });
    this.members.push(member);
    return member;
  }

  /** Creates another group on the same servers. */
  async addGroup(name: string): Promise<RaftGroup> {
    const group = createGroup(RaftGroupId.parse(name.padStart(16, '-')), this.#group.peers);
    const added = this.members.map(({ server }) => server!.addGroup(group, true));
    await this.settle(`the group ${name}`, Promise.all(added));
    return group;
  }

  async whenLed(): Promise<SimMember> {
    await this.until('progress', 'a leader', 60_000, () => this.leader !== undefined);
    return this.leader!;
  }

  client(group: RaftGroup = this.#group): RaftClient {
    const transport = this.world.network.transport(this.user);
    return RaftClient.create({ group, transport, runtime: this.user });
  }

  /** Calls `write` again and again, until the result is called. */
  repeat(pauseMs: number, write: () => Promise<unknown>): () => Promise<void> {
    let isStopped = false;
    const ended = (async () => {
      while (!isStopped) {
        await write();
        await new Promise<void>((resolve) => this.user.timers.schedule(pauseMs, resolve));
      }
    })().catch((error) => {
      this.#failure ??= error;
    });
    return () => {
      isStopped = true;
      return this.settle('the last write', ended);
    };
  }

  async sleep(ms: number, isOver = () => false): Promise<void> {
    let isLate = false;
    const timer = this.user.timers.schedule(ms, () => {
      isLate = true;
    });
    await this.world.loop.run(() => {
      try {
        for (const invariant of this.invariants) invariant();
      } catch (error) {
        this.#failure ??= error;
      }
      this.#failure ??= REAL_WORLD.trespass ?? this.#logger.violation;
      return isLate || this.#failure !== undefined || isOver();
    });
    timer.cancel();
    if (this.#failure !== undefined) throw this.#failure;
  }

  async until(
    invariant: string,
    what: string,
    withinMs: number,
    isSo: () => boolean,
  ): Promise<void> {
    await this.sleep(withinMs, isSo);
    const describe = ({ id, division, endedBy }: SimMember) =>
      `${id} at ${division?.appliedIndex} ${endedBy ?? ''}`;
    check(
      isSo(),
      invariant,
      () => `${what}: not within ${withinMs} ms; ${this.members.map(describe).join('; ')}`,
    );
  }

  async settle<T>(what: string, promise: Promise<T>, withinMs = 120_000): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => {
      isSettled = true;
    });
    await this.until('progress', what, withinMs, () => isSettled);
    return promise;
  }

  /** Waits until all members have applied the whole log. */
  rest(): Promise<void> {
    return this.until('progress', 'all have applied the log', 120_000, () => {
      const last = this.leader?.division?.inspection?.log.lastIndex ?? Number.NaN;
      return this.members.every(({ division }) => division?.appliedIndex === last);
    });
  }
}

/** The files on a member's disk whose paths match, with their content. */
export function filesOf({ disk }: SimMember, pattern: RegExp): [string, Uint8Array][] {
  return [...disk.tree.files()]
    .filter(([path]) => pattern.test(path))
    .map(([path, node]) => [path, node.content]);
}
