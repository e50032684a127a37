import type { Division, Runtime } from 'kontiki';
import { sleep } from '../common/time.js';
import type { NodeRef } from '../model/blocks.js';
import { isStoreError, messageOf } from '../model/errors.js';
import type { MemberState } from '../rpc/api/group-api.js';
import { RELEASE_LEVEL } from './levels.js';
import type { Roster } from './roster.js';

/** What a member says of itself. */
export interface Probe {
  readonly nodeId: string;
  /** The highest level that its release knows. */
  readonly level: number;
  readonly wallTimeMs: number;
  readonly appliedIndex: number;
  /** Why it cannot serve, if so. */
  readonly problem?: string | undefined;
  /** The folders of its metadata, if their drives have space only for deletions. */
  readonly shortOfSpace?: string | undefined;
}

/** The present time by the clocks of the other voters. */
export interface VoterClocks {
  /** The voters that can tell their time, this one included, whether they reply or not. */
  readonly size: number;
  readonly timesMs: readonly number[];
}

export interface MemberProbesDependencies {
  readonly runtime: Runtime;
  readonly nodeId: string;
  readonly division: Pick<Division, 'commitIndex' | 'followerIndices' | 'roleInfo'>;
  roster(): Roster;
  own(): Probe;
  send(address: string, timeoutMs: number): Promise<Probe>;
}

interface Observation {
  inFlight: Promise<void> | undefined;
  /** Why the last probe failed. */
  failure: string | undefined;
  problem: string | undefined;
  /** As of its last reply. A member that stops for lack of space keeps it. */
  shortOfSpace?: string | undefined;
  /** Undefined until it has replied to this leader. */
  level: number | undefined;
  /** Its wall clock less this process's monotonic clock. */
  clock: { readonly offsetMs: number; readonly atMs: number } | undefined;
  /** A commit index that it has not been seen to apply yet. */
  mark: { readonly index: number; readonly atMs: number };
  /** It had every entry that was committed when the last probe was sent. */
  hasLog: boolean;
  /** Those of these entries that it had not applied. */
  lag?: number;
}

const PROBE_TIMEOUT_MS = 2000;
/** A member is behind when it lacks an entry, or the leader's heartbeats, for this long. */
const LAG_MS = 4000;
const CLOCK_VALID_MS = 10_000;

/** During one leadership, asks the other members how they are. */
export class MemberProbes {
  readonly #deps: MemberProbesDependencies;
  readonly #observations = new Map<string, Observation>();

  constructor(dependencies: MemberProbesDependencies) {
    this.#deps = dependencies;
  }

  /** Resolves when each member has replied or failed. A slow one delays no other's next probe. */
  async probeAll(): Promise<void> {
    const others = this.#others();
    for (const id of this.#observations.keys()) {
      if (!others.some((member) => member.id === id)) this.#observations.delete(id);
    }
    await Promise.all(others.map((member) => this.#probe(member)));
  }

  /** `probeAll`, without the replies to probes that were sent before this call. */
  async probeAfresh(): Promise<void> {
    await Promise.all(
      this.#others().map(async (member) => {
        const observation = this.#observationOf(member);
        const hasHung = observation.failure !== undefined && observation.inFlight !== undefined;
        await observation.inFlight;
        if (!hasHung) await this.#probe(member);
      }),
    );
  }

  /** Waits for a round of probes, but for no member longer than `limitMs`. */
  async within(limitMs: number, round: Promise<void>): Promise<void> {
    const controller = new AbortController();
    const limit = sleep(this.#deps.runtime, limitMs, controller.signal);
    await Promise.race([round, limit]).finally(() => controller.abort());
  }

  /** The highest level that every member is known to have. */
  get commonLevel(): number {
    const levels = this.#others().map(({ id }) => this.#observations.get(id)?.level ?? 1);
    return Math.min(RELEASE_LEVEL, ...levels);
  }

  get voterClocks(): VoterClocks {
    const nowMs = this.#deps.runtime.clock.nowMs();
    const timesMs: number[] = [];
    let size = 0;
    for (const { id } of this.#deps.roster().voters) {
      const observation = this.#observations.get(id);
      if (observation?.level === 1) continue;
      size++;
      const clock = observation?.clock;
      if (clock !== undefined && nowMs - clock.atMs < CLOCK_VALID_MS) {
        timesMs.push(nowMs + clock.offsetMs);
      }
    }
    return { size, timesMs };
  }

  /**
   * The folders of the voters that are short of space, unless a majority replies and has space.
   * The group would then stop when those folders are full (spec: O-88c). The text goes on to name
   * the voters that do not reply.
   */
  get shortOfSpace(): string | undefined {
    const { nodeId, roster, own } = this.#deps;
    const { voters } = roster();
    const short: string[] = [];
    const silent: string[] = [];
    for (const { id, address } of voters) {
      const seen = id === nodeId ? undefined : this.#observationOf({ id, address });
      const folders = (seen ?? own()).shortOfSpace;
      const place = voters.length > 1 ? ` on ${address}` : '';
      if (folders !== undefined) short.push(folders + place);
      else if (seen?.failure !== undefined) silent.push(`, and ${address} does not answer`);
    }
    const sound = voters.length - short.length - silent.length;
    if (short.length === 0 || 2 * sound > voters.length) return undefined;
    return short.join(' and in ') + silent.join('');
  }

  get states(): MemberState[] {
    const { voters, listeners } = this.#deps.roster();
    return [...voters, ...listeners].map((member) => ({
      ...member,
      isVoter: voters.includes(member),
      ...this.#healthOf(member),
      ...this.#lagOf(member),
      ...(this.#isOutdated(member) && { isOutdated: true }),
    }));
  }

  /** Whether a member replies, serves and keeps up. */
  isHealthy(member: NodeRef): boolean {
    return this.#healthOf(member).health === 'healthy';
  }

  /** Whether a listener could vote without delaying a commit. */
  isCaughtUp(member: NodeRef): boolean {
    return this.isHealthy(member) && this.#observations.get(member.id)?.hasLog === true;
  }

  #isOutdated({ id }: NodeRef): boolean {
    return (this.#observations.get(id)?.level ?? RELEASE_LEVEL) < RELEASE_LEVEL;
  }

  #others(): NodeRef[] {
    const { voters, listeners } = this.#deps.roster();
    return [...voters, ...listeners].filter(({ id }) => id !== this.#deps.nodeId);
  }

  #lagOf({ id }: NodeRef): Pick<MemberState, 'lag'> {
    const { division, nodeId, own } = this.#deps;
    if (id === nodeId) return { lag: Math.max(0, division.commitIndex - own().appliedIndex) };
    const { failure, lag } = this.#observations.get(id) ?? {};
    return failure === undefined && lag !== undefined ? { lag } : {};
  }

  #healthOf(member: NodeRef): Pick<MemberState, 'health' | 'detail'> {
    const { runtime, division, nodeId } = this.#deps;
    if (member.id === nodeId) {
      const { problem } = this.#deps.own();
      return problem === undefined ? { health: 'healthy' } : { health: 'failed', detail: problem };
    }
    const { failure, problem, mark } = this.#observationOf(member);
    if (failure !== undefined) return { health: 'unreachable', detail: failure };
    if (problem !== undefined) return { health: 'failed', detail: problem };
    const followers = division.roleInfo.leaderInfo?.followers ?? [];
    const silenceMs = followers.find(({ peer }) => peer?.id === member.id)?.lastRpcElapsedMs ?? 0;
    if (silenceMs > LAG_MS) {
      return { health: 'behind', detail: "its Raft port does not answer the leader's heartbeats" };
    }
    const lagMs = runtime.clock.nowMs() - mark.atMs;
    if (lagMs <= LAG_MS) return { health: 'healthy' };
    const detail = `it has not applied what was committed ${Math.round(lagMs / 1000)} s ago`;
    return { health: 'behind', detail };
  }

  #observationOf({ id }: NodeRef): Observation {
    let observation = this.#observations.get(id);
    if (observation === undefined) {
      observation = {
        inFlight: undefined,
        failure: 'it has not answered yet',
        problem: undefined,
        level: undefined,
        clock: undefined,
        mark: this.#newMark(),
        hasLog: false,
      };
      this.#observations.set(id, observation);
    }
    return observation;
  }

  #newMark(): Observation['mark'] {
    return { index: this.#deps.division.commitIndex, atMs: this.#deps.runtime.clock.nowMs() };
  }

  #probe(member: NodeRef): Promise<void> {
    const observation = this.#observationOf(member);
    observation.inFlight ??= this.#ask(member, observation).finally(() => {
      observation.inFlight = undefined;
    });
    return observation.inFlight;
  }

  async #ask({ id, address }: NodeRef, observation: Observation): Promise<void> {
    const { runtime, division } = this.#deps;
    const sent = this.#newMark();
    let probe: Probe | undefined;
    try {
      probe = await this.#deps.send(address, PROBE_TIMEOUT_MS);
    } catch (error) {
      // Release 0.1.0 does not know the call. The failure is shown by `status`.
      if (!isStoreError(error, 'NotSupported')) {
        observation.failure = messageOf(error);
        return;
      }
    }
    if (probe !== undefined && probe.nodeId !== id) {
      observation.failure = `another node, ${probe.nodeId}, answers at its address`;
      return;
    }
    const nowMs = runtime.clock.nowMs();
    const matchIndex = division.followerIndices.find(({ peerId }) => peerId === id)?.matchIndex;
    observation.failure = undefined;
    observation.problem = probe?.problem;
    observation.shortOfSpace = probe?.shortOfSpace;
    observation.level = probe?.level ?? 1;
    observation.clock = probe && {
      offsetMs: probe.wallTimeMs - (sent.atMs + nowMs) / 2,
      atMs: nowMs,
    };
    observation.hasLog = (matchIndex ?? -1) >= sent.index;
    const reached = probe?.appliedIndex ?? matchIndex ?? -1;
    observation.lag = Math.max(0, sent.index - reached);
    if (reached >= observation.mark.index) observation.mark = this.#newMark();
  }
}
