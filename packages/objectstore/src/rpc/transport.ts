import {
  GrpcTransport,
  type Logger,
  type RpcTransport,
  type Runtime,
  type TransportLimits,
} from 'kontiki';
import type { ControlRequest } from './control/control-protocol.js';

/** The OM or the SCM of one cluster. */
export interface ServiceGroup {
  readonly service: 'om' | 'scm';
  readonly clusterId: string;
}

/** What a member would answer from its present state, whose last entry is `index`. */
export interface PeekedQuery {
  readonly index: number;
  readonly result: unknown;
}

/** The clock, timers and randomness of a process, and its network if that is not the machine's. */
export interface StoreRuntime extends Runtime {
  readonly transport?: RpcTransport;
  /** Shows the simulator each attempt of a control call, also of one that stays in the process. */
  readonly observeCall?: (request: ControlRequest, reply: Promise<unknown>) => void;
  /** Shows it the log index of each command that a member of the OM or the SCM applies. */
  readonly observeApply?: (group: ServiceGroup, index: number) => void;
  /** Shows it that a query has arrived. The result gets the last entry of the answering state. */
  readonly observeQuery?: (group: ServiceGroup) => (index: number) => void;
  /** Gives it a way to query each member that starts, at any moment and without a barrier. */
  readonly observeMember?: (
    group: ServiceGroup,
    peek: (request: ControlRequest) => PeekedQuery,
  ) => void;
  /** Shows it that a thread may answer a lookup by itself. The result gets the JSON, if it does. */
  readonly observeKeptLookup?: (request: ControlRequest) => (reply: string) => void;
  /** Shows it the folders that have the node's current metadata, whenever they change. */
  readonly observeCopies?: (paths: readonly string[]) => void;
  /** Draws the random offsets of the SCM's ids, so that the simulator can repeat them. */
  readonly idRandom?: Pick<Runtime['random'], 'nextUint32'>;
}

/** The transport of the object store's own ports and connections. */
export function transportOf(runtime: StoreRuntime, logger?: Logger): RpcTransport {
  return runtime.transport ?? new GrpcTransport({ runtime, ...(logger && { logger }) });
}

/** The limits of the control port. A message can hold the block list of the largest key. */
export const CONTROL_LIMITS: TransportLimits = {
  maxInboundMessageBytes: 32 * 1024 * 1024,
  maxOutboundMessageBytes: 32 * 1024 * 1024,
  flowControlWindowBytes: 4 * 1024 * 1024,
  sendBufferBytes: 4 * 1024 * 1024,
  maxHeaderListBytes: 8 * 1024,
  keepaliveTimeMs: 0,
  keepaliveTimeoutMs: 10_000,
  reconnectBackoffMinMs: 50,
  reconnectBackoffMaxMs: 1000,
  connectTimeoutMs: 5000,
};
