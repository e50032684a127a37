import { setMaxListeners } from 'node:events';
import type { Division } from 'kontiki';
import { sleep } from '../common/time.js';
import { isStoreError, StoreError } from '../model/errors.js';
import type { Connections } from '../rpc/control/connections.js';
import type { RoleContext } from '../rpc/role.js';
import { RELEASE_LEVEL } from './levels.js';
import { MemberProbes, type Probe, type VoterClocks } from './member-probes.js';
import { Membership } from './membership.js';
import type { RaftMember } from './raft-member.js';

/** What a service gets for the time in which its member leads. */
export interface Leadership {
  readonly term: number;
  /** Aborts when the leadership ends, or the service closes. */
  readonly signal: AbortSignal;
  /** The level of the entries that are logged now. */
  readonly level: number;
  readonly voterClocks: VoterClocks;
  /** See `MemberProbes.shortOfSpace`. */
  readonly shortOfSpace: string | undefined;
  /**
   * Stamps commands. A service replaces it before its first await; the default is the wall clock.
   */
  timeMs: () => number;
}

export interface GroupLeaderDependencies {
  readonly name: 'om' | 'scm';
  readonly context: Pick<RoleContext, 'node' | 'clusterId' | 'runtime' | 'logger'> & {
    readonly connections: Pick<Connections, 'send'>;
  };
  readonly member: Pick<RaftMember, 'roster' | 'setRoster'>;
  readonly division: Division;
  own(): Probe;
  storedLevel(): number;
}

const PROBE_EVERY_MS = 1000;
/** How long the first command waits for the clock and the level of a member that hangs. */
const FIRST_PROBE_MS = 300;
/** The founders of a new cluster start within moments of each other. */
const EARLY_PROBES = { count: 20, everyMs: 100 };
const NEWCOMER_TIMEOUT_MS = 1500;

/** One leadership of the OM or the SCM: it watches the members, and promotes listeners. */
export class GroupLeader implements Leadership {
  readonly term: number;
  readonly signal: AbortSignal;
  readonly probes: MemberProbes;
  readonly membership: Membership;
  /** The members were asked once, so commands may be logged. */
  isReady = false;
  timeMs: () => number;
  readonly #deps: GroupLeaderDependencies;
  readonly #controller = new AbortController();
  #level = 1;

  constructor(dependencies: GroupLeaderDependencies) {
    const { name, context, member, division, own } = dependencies;
    const { node, clusterId, runtime, logger, connections } = context;
    const request = { clusterId, service: name, method: 'probeMember', requestId: '-', args: {} };
    const send = (address: string, timeoutMs: number): Promise<Probe> =>
      connections.send(address, request, timeoutMs, this.signal) as Promise<Probe>;
    this.#deps = dependencies;
    this.term = division.currentTerm;
    this.signal = this.#controller.signal;
    setMaxListeners(0, this.signal);
    this.timeMs = () => runtime.clock.wallTimeMs();
    const roster = () => member.roster;
    this.probes = new MemberProbes({ runtime, nodeId: node.id, division, roster, own, send });
    this.membership = new Membership({
      name: name.toUpperCase(),
      runtime,
      logger,
      probes: this.probes,
      signal: this.signal,
      roster,
      level: () => this.level,
      setRoster: (current, next) => member.setRoster(current, next),
      probe: (address) => send(address, NEWCOMER_TIMEOUT_MS),
    });
  }

  get level(): number {
    if (this.#level < RELEASE_LEVEL) {
      this.#level = Math.max(this.#level, this.#deps.storedLevel(), this.probes.commonLevel);
    }
    return this.#level;
  }

  get voterClocks(): VoterClocks {
    return this.probes.voterClocks;
  }

  get shortOfSpace(): string | undefined {
    return this.probes.shortOfSpace;
  }

  /** Runs the service's `lead` beside the probes, until the leadership ends. */
  async run(lead: (leadership: Leadership) => Promise<void>): Promise<void> {
    this.signal.throwIfAborted();
    await this.probes.within(FIRST_PROBE_MS, this.probes.probeAll());
    this.signal.throwIfAborted();
    this.isReady = true;
    const leading = lead(this);
    const watching = this.#watch();
    try {
      await Promise.race([leading, watching]);
    } finally {
      if (this.signal.aborted) await Promise.allSettled([leading, watching]);
    }
  }

  end(): void {
    this.#controller.abort(new StoreError('Unavailable', 'the leadership has ended'));
  }

  async #watch(): Promise<void> {
    const { runtime, logger } = this.#deps.context;
    for (let round = 0; ; round++) {
      const isEarly = round < EARLY_PROBES.count && this.level < RELEASE_LEVEL;
      await sleep(runtime, isEarly ? EARLY_PROBES.everyMs : PROBE_EVERY_MS, this.signal);
      this.probes
        .probeAll()
        .then(() => this.membership.promote())
        .catch((error: Error) => {
          // The next round tries again, and `status` shows the listener until then.
          const level = isStoreError(error, 'Unavailable') ? 'debug' : 'warn';
          logger.log(level, `a listener was not promoted: ${error.message}`);
        });
    }
  }
}
