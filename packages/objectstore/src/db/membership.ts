import type { Logger, Runtime } from 'kontiki';
import { logEvent } from '../common/log-events.js';
import { backoffMs, sleep } from '../common/time.js';
import type { NodeRef } from '../model/blocks.js';
import { isStoreError, StoreError } from '../model/errors.js';
import type { MemberProbes, Probe } from './member-probes.js';
import { hasRunningMajority, type Roster, without, withPromotions } from './roster.js';

export interface MembershipDependencies {
  /** `OM` or `SCM`. */
  readonly name: string;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly probes: Pick<MemberProbes, 'probeAfresh' | 'isHealthy' | 'isCaughtUp' | 'states'>;
  /** Aborts when the leadership ends. */
  readonly signal: AbortSignal;
  roster(): Roster;
  level(): number;
  setRoster(current: Roster, next: Roster): Promise<void>;
  probe(address: string): Promise<Probe>;
}

/** How often a new listener is probed before its promotion is left to the background. */
const PROMOTION_ATTEMPTS = 8;

/** During one leadership, changes the members of the group, one change at a time. */
export class Membership {
  readonly #deps: MembershipDependencies;
  #last: Promise<unknown> = Promise.resolve();
  #pending = 0;

  constructor(dependencies: MembershipDependencies) {
    this.#deps = dependencies;
  }

  add(node: NodeRef): Promise<void> {
    return this.#inOrder(async () => {
      const { voters, listeners } = this.#deps.roster();
      const members = [...voters, ...listeners];
      const known = members.find(({ id }) => id === node.id);
      if (known === undefined) await this.#checkNewcomer(node);
      const replaced = members.find(
        ({ id, address }) => address === node.address && id !== node.id,
      );
      if (replaced !== undefined) await this.#remove(replaced.id);
      if (known?.address !== node.address) await this.#enter(node);
      await this.#promoteSoon(node);
    });
  }

  checkRemoval(nodeId: string): Promise<void> {
    return this.#inOrder(async () => void (await this.#rosterWithout(nodeId)));
  }

  remove(nodeId: string): Promise<void> {
    return this.#inOrder(() => this.#remove(nodeId));
  }

  /** Promotes the listeners that are due, unless another change is in flight. */
  async promote(): Promise<void> {
    if (this.#pending > 0 || this.#deps.roster().listeners.length === 0) return;
    await this.#inOrder(() => this.#promote());
  }

  #inOrder(change: () => Promise<void>): Promise<void> {
    const run = async (): Promise<void> => {
      try {
        this.#deps.signal.throwIfAborted();
        await change();
      } finally {
        this.#pending--;
      }
    };
    this.#pending++;
    const done = this.#last.then(run, run);
    this.#last = done;
    return done;
  }

  /** Nothing changes for a node that is gone again, or that could not apply the log. */
  async #checkNewcomer({ id, address }: NodeRef): Promise<void> {
    const { name } = this.#deps;
    const probe = await this.#deps.probe(address).catch((error) => {
      if (isStoreError(error, 'NotSupported')) return undefined;
      if (!isStoreError(error)) throw error;
      const what = `the leader of the ${name} cannot call the joining node: ${error.message}`;
      throw new StoreError('Unavailable', `${what}. Check --address and the firewall`);
    });
    if (probe !== undefined && probe.nodeId !== id) {
      const what = `another running node has the address ${address}`;
      throw new StoreError('InvalidConfiguration', `${what}: give each node its own`);
    }
    if ((probe?.level ?? 1) < this.#deps.level()) {
      const what = `${address} runs an earlier release than the ${name}`;
      throw new StoreError('UnsupportedFormat', `${what}: upgrade it, and start it again`);
    }
  }

  /** Release 0.1.0 knows no listeners, so while one of its members remains all are voters. */
  async #enter(node: NodeRef): Promise<void> {
    const current = this.#deps.roster();
    const { voters, listeners } = without(current, node.id);
    const isVoter = this.#deps.level() < 2 || voters.length < current.voters.length;
    const next = isVoter
      ? { voters: [...voters, node], listeners }
      : { voters, listeners: [...listeners, node] };
    await this.#deps.setRoster(current, next);
  }

  /** Lets a node that is due to vote do so before it reports ready. */
  async #promoteSoon(node: NodeRef): Promise<void> {
    const { probes, runtime, signal } = this.#deps;
    const isListener = (): boolean =>
      this.#deps.roster().listeners.some(({ id }) => id === node.id);
    for (let attempt = 0; attempt < PROMOTION_ATTEMPTS && isListener(); attempt++) {
      await probes.probeAfresh();
      if (probes.isCaughtUp(node)) return await this.#promote();
      await sleep(runtime, backoffMs(attempt), signal);
    }
  }

  async #promote(): Promise<void> {
    const { probes, logger, name } = this.#deps;
    const current = this.#deps.roster();
    const next = withPromotions(current, (member) => probes.isCaughtUp(member));
    if (next === current || !hasRunningMajority(next, (one) => probes.isHealthy(one))) return;
    await this.#deps.setRoster(current, next);
    const voters = next.voters.map(({ address }) => address);
    const event = logEvent({ code: 'voters-changed', service: name.toLowerCase(), voters });
    logger.log('info', `the voters of the ${name} are now ${voters.join(', ')}`, event);
  }

  async #remove(nodeId: string): Promise<void> {
    const change = await this.#rosterWithout(nodeId);
    if (change !== undefined) await this.#deps.setRoster(...change);
  }

  /** The present roster and the next; undefined if the node is no member. */
  async #rosterWithout(nodeId: string): Promise<[Roster, Roster] | undefined> {
    const { probes, name } = this.#deps;
    const current = this.#deps.roster();
    const isNamed = ({ id }: NodeRef): boolean => id === nodeId;
    if (current.listeners.some(isNamed)) return [current, without(current, nodeId)];
    const leaving = current.voters.find(isNamed);
    if (leaving === undefined) return undefined;
    await probes.probeAfresh();
    const next = withPromotions(without(current, nodeId), (member) => probes.isCaughtUp(member));
    if (next.voters.length === 0) {
      const what = `the last ${name} member cannot be removed`;
      throw new StoreError('InvalidArgument', `${what}: add another node first`);
    }
    if (hasRunningMajority(next, (member) => probes.isHealthy(member))) return [current, next];
    const down = probes.states
      .filter(({ id, health }) => health !== 'healthy' && next.voters.some((one) => one.id === id))
      .map(({ address }) => address)
      .join(', ');
    throw new StoreError(
      'PreconditionFailed',
      `without ${leaving.address} the ${name} would have no running majority, and the store ` +
        `would stop, because ${down} does not serve. Start that node, or remove it first`,
      { details: { lacksMajority: true } },
    );
  }
}
