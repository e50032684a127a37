import { toError } from '#src/common/errors.js';
import type { SeededRandom } from '#src/common/seeded-random.js';
import { createGroup } from '#src/protocol/group.js';
import { ClientId, RaftGroupId } from '#src/protocol/ids.js';
import { createPeer } from '#src/protocol/peer.js';
import { ReplicationLevel } from '#src/protocol/requests.js';
import { bytes } from '#src/testing/recording-state-machine.js';
import { check } from '#src/testing/sim/invariants/violation.js';
import { REAL_WORLD } from '#src/testing/sim/real-world.js';
import { SimMember } from '#src/testing/sim/sim-member.js';
import { SimWorld } from '#src/testing/sim/sim-world.js';
import { agree, HistoryMachine, HistoryWatch, writesOf } from './history-watch.js';
import { drawRestorePlan, type RestorePlan } from './plan.js';

const GROUP_ID = RaftGroupId.parse('simulated-group!');
const WRITE_EVERY_MS = 20;
const RECOVERY_MS = 60_000;

export interface RestoreResult {
  readonly failure: Error | undefined;
  /** How many members have stopped because of their history. */
  readonly stopped: number;
}

/**
 * Runs a group, copies its disks, runs it further, and gives some members their copies back. These
 * run alone for a while, and then meet the others amid kills, power failures and late messages.
 *
 * The invariants of the other simulations assume one history, so this one has its own.
 */
export async function simulateRestore(seed: number): Promise<RestoreResult> {
  const run = new RestoreRun(seed);
  let failure: Error | undefined;
  REAL_WORLD.enter();
  try {
    await run.run();
  } catch (error) {
    failure = toError(error);
  } finally {
    failure = REAL_WORLD.trespass ?? failure;
    REAL_WORLD.leave();
  }
  return { failure, stopped: run.watch.stopped.size };
}

class RestoreRun {
  readonly watch: HistoryWatch;
  readonly #plan: RestorePlan;
  readonly #world: SimWorld;
  readonly #random: SeededRandom;
  readonly #members: readonly SimMember[];
  #writes = 0;

  constructor(seed: number) {
    const plan = drawRestorePlan(seed);
    const world = new SimWorld(seed, [50, 50 + plan.networkDelayUs], plan.lostPerMille);
    this.#plan = plan;
    this.#world = world;
    this.#random = world.random('operator');
    const ids = Array.from({ length: plan.servers }, (_, i) => `n${i}`);
    const peers = ids.map((id) => createPeer({ id, address: `${id}:1` }));
    this.#members = peers.map(
      (peer) =>
        new SimMember(world, peer, {
          group: createGroup(GROUP_ID, peers),
          options: plan.options,
          diskSpeed: { accessUs: [5, 50], syncUs: [50, 1_000] },
          hasDataBesideLog: false,
          sources: plan.fetchesSnapshots ? () => this.#sources() : undefined,
          stateMachine: ({ fileSystem }) => new HistoryMachine({ fs: fileSystem }),
        }),
    );
    this.watch = new HistoryWatch(this.#members);
    world.network.observeSent = (departure) => this.watch.sends(departure);
    world.loop.afterEvent = ({ process }) => {
      const member = this.#members.find((one) => one.process === process && process !== undefined);
      if (member !== undefined) this.watch.look(member);
    };
  }

  async run(): Promise<void> {
    const { restored: count, servers, campaignsAlone, endsByKill, meetsUncommitted } = this.#plan;
    const all = this.#members;
    const others = this.#random.shuffle(all);
    const restored = others.splice(0, count);
    await this.#phase(all, 0);
    await this.#stop(all);
    const copies = restored.map(({ disk }) => disk.tree.afterPowerLoss(this.#random));
    await this.#phase(all, 1);
    if (endsByKill) for (const member of others) this.#kill(member);
    await this.#stop(all);
    for (const [position, member] of restored.entries()) {
      member.disk.tree = copies[position] ?? member.disk.tree;
      this.watch.forget(member);
    }
    const isMajority = 2 * count > servers;
    this.watch.mayFork = isMajority && count < servers;
    if (campaignsAlone && isMajority) {
      for (const member of others) member.start();
      await this.#sleep(3_000);
      await this.#stop(others);
    }
    if (isMajority && meetsUncommitted) await this.#meetUncommitted(restored, others);
    else if (isMajority && this.#random.chance(80)) await this.#phase(restored, 2);
    for (const member of all) member.start();
    await this.#disturb();
    await this.#judge();
  }

  /** A state machine fetches from the leader, whose history the notification stood for. */
  #sources(): SimMember[] {
    return this.#members.filter(({ division }) => division?.isLeader === true);
  }

  /** Runs these members under writes, until all of them have applied everything. */
  async #phase(members: readonly SimMember[], phase: 0 | 1 | 2): Promise<void> {
    await this.#startAfterOne(members, phase);
    for (let kills = this.#plan.leaderKills[phase]; ; kills--) {
      await this.#until('the members agree', () => this.#isAtRest(members));
      if (kills === 0) break;
      await this.#write(100);
      const leader = members.find(({ division }) => division?.isLeader === true);
      if (leader !== undefined) this.#kill(leader);
      leader?.start();
    }
    await this.#write(this.#plan.writeMs[phase]);
    await this.#sleep(200);
    await this.#until('the members agree', () => this.#isAtRest(members));
  }

  /** A new leader of the restored members loses its followers at once, and meets the others. */
  async #meetUncommitted(
    restored: readonly SimMember[],
    others: readonly SimMember[],
  ): Promise<void> {
    const leads = ({ division }: SimMember): boolean => division?.isLeader === true;
    await this.#startAfterOne(restored, 2);
    await this.#until('a restored member leads', () => restored.some(leads));
    for (const member of restored) if (!leads(member)) this.#kill(member);
    for (const member of others) member.start();
    await this.#write(1_500);
  }

  async #startAfterOne(members: readonly SimMember[], phase: 0 | 1 | 2): Promise<void> {
    members[0]?.start();
    await this.#sleep(this.#plan.aloneMs[phase]);
    for (const member of members) member.start();
  }

  async #disturb(): Promise<void> {
    const random = this.#random;
    for (let faults = random.below(6); faults > 0; faults--) {
      await this.#write(random.below(400));
      const [target, other] = random.shuffle(this.#members) as [SimMember, SimMember];
      const link = this.#world.network.link(target.id, other.id);
      const isLate = random.chance(50);
      // A cut link delivers its messages when it is restored.
      if (isLate) link.cut();
      else this.#kill(target);
      await this.#write(random.below(600));
      if (isLate) link.restore();
      else target.start();
    }
  }

  /** Those that run end up with one history, and those that have stopped stay so. */
  async #judge(): Promise<void> {
    const { stopped } = this.watch;
    const running = () => this.#members.filter((member) => !stopped.has(member));
    await this.#until('each member agrees or has stopped', () => this.#isAtRest(running()));
    for (const member of stopped) {
      this.#kill(member);
      member.start();
    }
    await this.#write(500);
    await this.#until('each member agrees or has stopped', () => this.#isAtRest(running()));
    const histories = running().map(writesOf);
    const [first = []] = histories;
    const isOne = histories.every((one) => one.length === first.length && agree(one, first));
    check(isOne, 'one history', () => 'members that run together have applied other writes');
    for (const { id, startFailure } of stopped) {
      check(startFailure !== undefined, 'one history', () => `${id} has stopped, and starts again`);
    }
  }

  #isAtRest(members: readonly SimMember[]): boolean {
    const leader = members.find(({ division }) => division?.isLeaderReady === true)?.division;
    const lastIndex = leader?.inspection?.log.lastIndex;
    return members.every(({ division }) => {
      if (leader === undefined || division?.identity === undefined) return false;
      return division.appliedIndex === lastIndex && division.leaderId === leader.leaderId;
    });
  }

  #kill(member: SimMember): void {
    if (this.#random.chance(50)) member.kill();
    else member.losePower();
    this.watch.forget(member);
  }

  async #stop(members: readonly SimMember[]): Promise<void> {
    for (const member of members) member.stopLater();
    await this.#until('the members stop', () => members.every(({ isUp }) => !isUp));
  }

  /** Offers unique writes to every member that believes it leads. */
  async #write(forMs: number): Promise<void> {
    for (let ms = 0; ms < forMs; ms += WRITE_EVERY_MS) {
      for (const { id, division } of this.#members) {
        if (division?.isLeaderReady !== true) continue;
        const reply = division.submitClientRequest({
          clientId: ClientId.of(this.#random.bytes(16)),
          ...{ serverId: id, groupId: GROUP_ID, callId: 1, toLeader: true, timeoutMs: 0 },
          ...{ slidingWindowEntry: undefined, routingTable: undefined, spanContext: undefined },
          repliedCallIds: [],
          message: bytes(`w${this.#writes++}`),
          type: { kind: 'write', replication: ReplicationLevel.MAJORITY },
        });
        // A write may fail: the state machines show which ones took effect.
        reply.catch(() => undefined);
      }
      await this.#sleep(WRITE_EVERY_MS);
    }
  }

  async #sleep(ms: number): Promise<void> {
    const { loop } = this.#world;
    let isOver = false;
    loop.after(ms * 1000, 'turn', undefined, () => {
      isOver = true;
    });
    await loop.run(() => isOver);
  }

  async #until(what: string, isSo: () => boolean): Promise<void> {
    const { loop } = this.#world;
    const endUs = loop.nowUs + RECOVERY_MS * 1000;
    await loop.run(() => loop.nowUs > endUs || isSo());
    check(isSo(), 'I-22', () => {
      const states = this.#members.map(({ id, division }) => {
        const { lifeCycleState, currentTerm, appliedIndex, leaderId } = division ?? {};
        return `${id} ${lifeCycleState} in term ${currentTerm} of ${leaderId}, at ${appliedIndex}`;
      });
      return `${what}: not within a minute; ${states.join('; ')}`;
    });
  }
}

/** Runs seeds and prints the failed ones. Returns true if there are none. */
export async function runRestores(
  seeds: Iterable<number>,
  print: (text: string) => void,
): Promise<boolean> {
  const counts = { runs: 0, stopped: 0, failed: 0 };
  for (const seed of seeds) {
    const { failure, stopped } = await simulateRestore(seed);
    counts.runs++;
    if (stopped > 0) counts.stopped++;
    if (failure === undefined) continue;
    counts.failed++;
    print(`seed ${seed} failed: ${failure.message}\n  ${JSON.stringify(drawRestorePlan(seed))}`);
  }
  print(
    `${counts.runs} restores, ${counts.stopped} with a stopped member, ${counts.failed} failed`,
  );
  return counts.failed === 0;
}
