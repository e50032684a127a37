/**
 * A node that is started without `--peers` and `--join` has nobody to ask what it is. If its
 * directory was wiped, or put back from a copy of the time before its store grew, it runs as a
 * store of one node at the address of a member, and clients get that store's answers.
 *
 * So each member of the OM *claims* such an address for its cluster. The node there believes no
 * caller: it stops only if that cluster has a leader now, which lists the address (spec: O-92). A
 * process that is left over from a former cluster cannot stop a new store at a reused address. The
 * node records the claim, because a supervisor would start it again (spec: O-92a).
 */
import type { Logger, Runtime } from 'kontiki';
import { backoffMs, sleep } from '../../common/time.js';
import { messageOf, type StoreError, withNextStep } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import { type AddressClaim, claimAddress, type NodeDescription } from '../../rpc/api/node-api.js';
import {
  CALL_TIMEOUT_MS,
  type Caller,
  describeAll,
  lookFor,
  type Member,
} from '../recovery/running.js';
import { isSameStore } from '../recovery/succession.js';
import type { NodeRecord, StoredClaim } from './node-record.js';
import { FULL_SIZE } from './set-up.js';

export interface AddressClaimsDependencies extends Caller {
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** It is a store for tests, at whatever port was free. */
  readonly ignoresClaims: boolean;
  describe(): NodeDescription;
  /** Whether this node's member leads the OM. */
  isLeader(): boolean;
  record(): NodeRecord;
  save(changes: Partial<NodeRecord>): Promise<void>;
  onFailure(error: Error): void;
}

/** What runs at the address of a member in its place. */
export type AddressConflict = 'other-store' | 'older-copy';

/** Three rounds of claims. */
const DOUBT_MS = 15_000;

/**
 * A cluster that has shrunk to one node, and has removed this member meanwhile, has changed its
 * configuration later than this member has. An older copy of its first node has not.
 */
export function judgeMember(self: Member, other: Member): AddressConflict | undefined {
  if (other.succession !== undefined) return undefined;
  if (!isSameStore(other.cluster, self.cluster)) return 'other-store';
  const { soleLeaderIndex = Number.POSITIVE_INFINITY } = other;
  const isEarlier = soleLeaderIndex <= (self.configurationIndex ?? -1);
  return other.cluster.id === self.cluster.id && isEarlier ? 'older-copy' : undefined;
}

const membersOf = ({ cluster: { om, scm } }: Member): string[] => [...new Set([...om, ...scm])];

export class AddressClaims {
  readonly #deps: AddressClaimsDependencies;
  /** By address. One that has stopped stays until a member is there, or none is expected. */
  readonly #conflicts = new Map<string, AddressConflict>();
  /** The last claim by another cluster that had no leader. */
  #doubt: { readonly caller: string; readonly atMs: number } | undefined;

  constructor(dependencies: AddressClaimsDependencies) {
    this.#deps = dependencies;
  }

  get findings(): Finding[] {
    const { runtime, isLeader, describe } = this.#deps;
    const conflicts = isLeader() ? [...this.#conflicts] : [];
    const findings = conflicts.map(([address, conflict]) => conflictFinding(address, conflict));
    const doubt = this.#doubt;
    if (doubt === undefined || runtime.clock.nowMs() - doubt.atMs > DOUBT_MS) return findings;
    return [...findings, doubtFinding(describe().address, doubt.caller)];
  }

  /**
   * Asks the other members what they are. Resolves to the conflicts with those that have replied.
   */
  async claim(signal = this.#deps.signal): Promise<AddressConflict[]> {
    const { connections, logger, describe } = this.#deps;
    const self = describe();
    if (self.cluster === undefined || self.configurationIndex === undefined) return [];
    const own = { ...self, cluster: self.cluster };
    const addresses = membersOf(own).filter((address) => address !== self.address);
    for (const address of this.#conflicts.keys()) {
      if (!addresses.includes(address)) this.#conflicts.delete(address);
    }
    const found: AddressConflict[] = [];
    for (const other of await describeAll({ connections, signal }, addresses)) {
      const { address } = other;
      const conflict = judgeMember(own, other);
      if (conflict === undefined) this.#conflicts.delete(address);
      else if (!this.#conflicts.has(address)) {
        const { what, next } = conflictFinding(address, conflict);
        logger.log('error', `${what}. ${next}`);
        this.#conflicts.set(address, conflict);
      }
      if (conflict !== undefined) found.push(conflict);
      if (other.soleLeaderIndex === undefined) continue;
      const claim = { address, caller: self.address, clusterId: own.cluster.id };
      await claimAddress(connections, claim, { timeoutMs: 3 * CALL_TIMEOUT_MS, signal }).catch(
        // The node stops before it replies, or the next round claims again.
        (error) => logger.log('debug', `the claim of ${address} has ended: ${messageOf(error)}`),
      );
    }
    return found;
  }

  /**
   * An older copy has the id of this cluster, and would tell this member that it was removed. So a
   * member that can have a majority without it calls no leader until it has stopped (spec: O-92b).
   */
  async untilNoCopy(): Promise<void> {
    const { runtime, signal, describe } = this.#deps;
    for (let attempt = 0; (describe().cluster?.om.length ?? 0) >= FULL_SIZE; attempt++) {
      if (!(await this.claim()).includes('older-copy')) return;
      await sleep(runtime, backoffMs(attempt + 4), signal);
    }
  }

  /** Serves the claim of a member of some cluster. */
  async receive({ caller, clusterId }: AddressClaim): Promise<void> {
    const { runtime, logger, ignoresClaims, describe, save, onFailure } = this.#deps;
    const { address, cluster, soleLeaderIndex } = describe();
    if (ignoresClaims || cluster === undefined || soleLeaderIndex === undefined) return;
    const isCopy = clusterId === cluster.id;
    const { nodes, leader } = await lookFor(this.#deps, [caller], (other) => {
      const isClaiming = other.cluster.id === clusterId && membersOf(other).includes(address);
      // A restored or recovered cluster and its former one settle by `succession.ts`.
      return (
        isClaiming && other.address !== address && isCopy === isSameStore(other.cluster, cluster)
      );
    });
    // This store may have grown meanwhile, and the leader would then be its own.
    if (nodes.length === 0 || describe().soleLeaderIndex === undefined) return;
    if (leader !== undefined) {
      const members = membersOf(leader).filter((one) => one !== address);
      const claim = { address, clusterId, members };
      await save({ claim }).finally(() => onFailure(claimError(claim, isCopy)));
    } else if (!isCopy) {
      const { what, next } = doubtFinding(address, caller);
      if (this.#doubt === undefined) logger.log('error', `${what}. ${next}`);
      this.#doubt = { caller, atMs: runtime.clock.nowMs() };
    }
  }

  /** At a start: a claim ends when the node moves, or the other cluster gives up the address. */
  async checkUnclaimed(): Promise<void> {
    const { claim, address, cluster } = this.#deps.record();
    if (claim === undefined) return;
    const isCopy = claim.clusterId === cluster?.id;
    if (claim.address === address) {
      const isClaiming = (other: Member): boolean => other.cluster.id === claim.clusterId;
      const { leader } = await lookFor(this.#deps, claim.members, isClaiming);
      const isGivenUp = leader !== undefined && !membersOf(leader).includes(address);
      if (isCopy || !isGivenUp) throw claimError(claim, isCopy);
    }
    await this.#deps.save({ claim: undefined });
  }
}

function claimError({ address, clusterId, members }: StoredClaim, isCopy: boolean): StoreError {
  const others = members.join(', ');
  const read = 'Nothing was deleted, and at another --address this store can be read';
  if (isCopy) {
    return withNextStep(
      'WrongCluster',
      `this directory is a copy from before its store grew, and ${others} have gone on from there`,
      `${read}. To join them again, run \`kontiki-objectstore restore\` and start this node`,
    );
  }
  return withNextStep(
    'WrongCluster',
    `this node holds a store of its own, but the running cluster ${clusterId} on ${others} has a ` +
      `member at ${address}`,
    `${read}. If that member's directory is not mounted, mount it. If it is lost, start this ` +
      `node with --join ${members[0]}, a new --dir and new disks. If this store is meant to be ` +
      `here, run \`kontiki-objectstore node remove ${address}\` on that cluster`,
  );
}

function conflictFinding(node: string, conflict: AddressConflict): Finding {
  const what =
    conflict === 'older-copy'
      ? `${node} was started on a copy of its directory from before the store grew`
      : `${node} was started without its directory, and another store has run at its address`;
  const next =
    conflict === 'older-copy'
      ? 'It stops when this cluster has a leader. Then run `restore` on it, and start it'
      : 'Mount its directory. If that is lost, start it with --join, a new --dir and new disks';
  return finding('OtherStoreAtAddress', { node }, what, next);
}

function doubtFinding(node: string, peer: string): Finding {
  const what = `${peer} belongs to another store, which has a member at ${node} and no leader`;
  const next = `If this node is that member, stop it and mount its directory. If not, stop ${peer}`;
  return finding('AddressClaimed', { node, peer }, what, next);
}
