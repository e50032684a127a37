/** Tells Ozone's clients where blocks are, and how they are replicated. */
import { createHash } from 'node:crypto';
import { create } from '@bufbuild/protobuf';
import type { Logger, Runtime } from 'kontiki';
import { PORT_OFFSETS, parseAddress } from '../model/address.js';
import type { NodeRef, Pipeline } from '../model/blocks.js';
import { isStoreError, messageOf } from '../model/errors.js';
import type { Redundancy } from '../model/redundancy.js';
import {
  NodeOperationalState,
  type Pipeline as PipelineMessage,
  PipelineSchema,
  PipelineState,
  ReplicationFactor,
  ReplicationType,
} from '../proto/gen/hdds_pb.js';
import type { ScmClient } from '../rpc/api/scm-api.js';
import { Locations } from '../rpc/datanode/locations.js';
import { type AskedReplication, policyAskedFor } from './coding.js';

const PORTS = {
  RATIS: PORT_OFFSETS.datanodeRaft,
  RATIS_ADMIN: PORT_OFFSETS.datanodeRaft,
  RATIS_SERVER: PORT_OFFSETS.datanodeRaft,
  RATIS_DATASTREAM: PORT_OFFSETS.dataStream,
  STANDALONE: PORT_OFFSETS.datanodeRead,
};
const REPLICAS_FRESH_MS = 60_000;

export interface Replication {
  readonly type: ReplicationType;
  readonly factor: ReplicationFactor;
}

/** Ozone has no factor of two. */
export function replicationOf(replicas: number): Replication {
  const factor = replicas === 1 ? ReplicationFactor.ONE : ReplicationFactor.THREE;
  return { type: ReplicationType.RATIS, factor };
}

/** A member without a `currentVersion` is sent only the four basic datanode commands. */
export function pipelineMessage({ id, members, leaderId }: Pipeline): PipelineMessage {
  return create(PipelineSchema, {
    id: { id },
    state: PipelineState.PIPELINE_OPEN,
    ...replicationOf(members.length),
    ...(leaderId !== undefined && { leaderID: leaderId }),
    memberOrders: members.map((_, index) => index),
    members: members.map((member) => {
      const { host, port } = parseAddress(member.address);
      return {
        uuid: member.id,
        ipAddress: host,
        hostName: host,
        persistedOpState: NodeOperationalState.IN_SERVICE,
        ports: Object.entries(PORTS).map(([name, offset]) => ({ name, value: port + offset })),
      };
    }),
  });
}

/** Clients keep their connections by pipeline id, so the id must change with the members. */
function readPipeline(members: readonly NodeRef[]): PipelineMessage {
  const hex = createHash('sha256').update(JSON.stringify(members)).digest('hex');
  const id = hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5');
  return pipelineMessage({ id, members, ...(members[0] && { leaderId: members[0].id }) });
}

export interface PlacementDependencies {
  readonly scm: ScmClient;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

/** Caches what the SCM says, so that reads go on while it has no leader. */
export class Placement {
  readonly #deps: PlacementDependencies;
  readonly #locations: Locations;
  #replicas: { count: number; atMs: number } | undefined;
  #fetchingReplicas: Promise<number> | undefined;

  constructor(deps: PlacementDependencies) {
    this.#deps = deps;
    this.#locations = new Locations(deps);
  }

  /** By container id. `isForced`: the client has failed on all replicas that it was given. */
  async readPipelines(
    containerIds: Iterable<number>,
    isForced = false,
  ): Promise<Map<number, PipelineMessage>> {
    const locate = async (id: number): Promise<[number, PipelineMessage]> => {
      const { replicas } = await (isForced ? this.#locations.fetch(id) : this.#locations.get(id));
      return [id, readPipeline(replicas)];
    };
    return new Map(await Promise.all([...new Set(containerIds)].map(locate)));
  }

  /** That of every key. */
  async replication(): Promise<Replication> {
    const known = this.#replicas;
    if (known === undefined) return replicationOf(await this.#fetchReplicas());
    if (this.#deps.runtime.clock.nowMs() - known.atMs > REPLICAS_FRESH_MS) {
      this.#fetchReplicas().catch((error) => {
        const level = isStoreError(error, 'Unavailable', 'Closed') ? 'debug' : 'warn';
        this.#deps.logger.log(level, `the replica count was not refreshed: ${messageOf(error)}`);
      });
    }
    return replicationOf(known.count);
  }

  /** The code that a request asks for, if any. Unless it is `known`, the cluster must hold it. */
  async check(asked: AskedReplication, known?: Redundancy): Promise<Redundancy | undefined> {
    const policy = policyAskedFor(asked);
    if (policy !== undefined && policy !== known) {
      await this.#deps.scm.call('setRedundancy', { policy, isCheck: true });
    }
    return policy;
  }

  #fetchReplicas(): Promise<number> {
    this.#fetchingReplicas ??= this.#deps.scm
      .call('getStatus', {})
      .then(({ replicas: count }) => {
        this.#replicas = { count, atMs: this.#deps.runtime.clock.nowMs() };
        return count;
      })
      .finally(() => {
        this.#fetchingReplicas = undefined;
      });
    return this.#fetchingReplicas;
  }
}
