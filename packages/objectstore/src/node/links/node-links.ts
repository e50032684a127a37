import type { Logger, MetricRegistries } from 'kontiki';
import { parseAddress } from '../../model/address.js';
import { StoreError } from '../../model/errors.js';
import type { Finding } from '../../model/findings.js';
import type { Connections } from '../../rpc/control/connections.js';
import { type ControlRequest, unreachable } from '../../rpc/control/control-protocol.js';
import type { StoreRuntime } from '../../rpc/transport.js';
import type { NodeOptions } from '../config/options.js';
import type { Platform } from '../platform.js';
import type { NodeRecord } from '../startup/node-record.js';
import { watchClosedPorts } from './closed-ports.js';
import { groupsOf, type RaftRoles } from './groups.js';
import { LeaderSteward } from './leader-steward.js';
import { cutOffReasonOf, linkFindings, observeLinks } from './link-findings.js';
import { LinkWatch } from './link-watch.js';

export interface NodeLinksDependencies {
  readonly options: Pick<NodeOptions, 'tls' | 'zone' | 'leaderZone'>;
  readonly platform: Pick<Platform, 'learnName'>;
  readonly roles: RaftRoles;
  readonly connections: Pick<Connections, 'relay'>;
  readonly runtime: StoreRuntime;
  readonly logger: Logger;
  record(): Pick<NodeRecord, 'id' | 'address' | 'moves' | 'cluster'>;
}

const LOOKUP_EVERY_MS = 10_000;

/** A node's watch of its links, and all that the node does about them. */
export class NodeLinks {
  readonly watch: LinkWatch;
  readonly #deps: NodeLinksDependencies;
  #wasCutOff = false;
  #nextLookupMs = 0;

  constructor(dependencies: NodeLinksDependencies) {
    const { options, roles, runtime, logger } = dependencies;
    const { id, address } = dependencies.record();
    const steward = new LeaderSteward({ nodeId: id, clock: runtime.clock, logger });
    this.#deps = dependencies;
    this.watch = new LinkWatch({
      tls: options.tls,
      runtime,
      roles,
      node: { id, address },
      isPreferred: options.leaderZone !== undefined && options.leaderZone === options.zone,
      onViews: (groups, views) => {
        this.#logChange();
        this.#learnOwnName();
        steward.advise(groups, views);
      },
    });
  }

  get findings(): Finding[] {
    return linkFindings(this.watch, this.#deps.record().address);
  }

  /** Throws while this node is cut off. */
  checkReady(): void {
    const reason = cutOffReasonOf(this.watch);
    if (reason !== undefined)
      throw new StoreError('Unavailable', `this node is cut off: ${reason}`);
  }

  /** `checkPorts` resolves to this node's findings `PortsUnreachable`. */
  observe(metrics: MetricRegistries, checkPorts: () => Promise<readonly Finding[]>): void {
    const { runtime, logger, record } = this.#deps;
    const closedPeers = watchClosedPorts(checkPorts, runtime.clock, logger);
    observeLinks(metrics, record().id, this.watch, closedPeers);
  }

  /** See `ControlServerOptions`. */
  isOtherNode(address: string, nodeId: string | undefined): boolean {
    const own = this.#deps.record();
    if (address === own.address || own.moves?.[address] === own.address) return false;
    if (nodeId !== undefined) return nodeId !== own.id;
    // A node without a member of the OM or the SCM may share no group with their members.
    const { om = [], scm = [] } = own.cluster ?? {};
    const { roles } = this.#deps;
    if ((!roles.om && om.includes(address)) || (!roles.scm && scm.includes(address))) return true;
    return groupsOf(roles).some(({ voters }) =>
      voters.some((voter) => voter.address === address && voter.id !== own.id),
    );
  }

  /** See `ControlServerOptions`. */
  async forward(address: string, request: ControlRequest, timeoutMs: number): Promise<unknown> {
    if (this.watch.cannotReach(address)) throw unreachable(address, 'it replies to no probe');
    return await this.#deps.connections.relay(address, request, timeoutMs);
  }

  /** The probes teach a node the names of its peers. Some writes connect to its own name too. */
  #learnOwnName(): void {
    const { runtime, platform, record } = this.#deps;
    if (runtime.clock.nowMs() < this.#nextLookupMs) return;
    this.#nextLookupMs = runtime.clock.nowMs() + LOOKUP_EVERY_MS;
    platform.learnName?.(parseAddress(record().address).host);
  }

  #logChange(): void {
    if (this.watch.isCutOff === this.#wasCutOff) return;
    this.#wasCutOff = this.watch.isCutOff;
    const reason = cutOffReasonOf(this.watch);
    if (reason === undefined) this.#deps.logger.log('info', 'this node is no longer cut off');
    else
      this.#deps.logger.log(
        'warn',
        `this node is cut off, and leaves its work to others: ${reason}`,
      );
  }
}
