import type { Logger } from '../common/logger.js';
import type { OptionTypesOf } from '../common/option-checks.js';
import type { Runtime } from '../common/runtime.js';
import type { Tracing } from '../common/tracing.js';
import { isSet } from '../config/is-set.js';
import type { RaftProperties } from '../config/raft-properties.js';
import type { RaftOptions } from '../config/registry.js';
import type { MetricRegistries } from '../metrics/metric-registries.js';
import type { RaftGroup } from '../protocol/group.js';
import type { ClientId, RaftPeerId } from '../protocol/ids.js';
import type { RetryPolicy } from '../protocol/retry/policy.js';
import { CheckedSlots } from '../rpc/tls/slots.js';
import type { RpcTransport, TlsOptions, TransportLimits } from '../rpc/transport.js';
import type { ClientSettings } from './client-core.js';

/** The TLS slots of a client. An unset slot falls back to `default`, and that to plaintext. */
export interface ClientTls {
  readonly default?: TlsOptions;
  readonly client?: TlsOptions;
  /** Only for admin calls to a server whose admin address differs from its client address. */
  readonly admin?: TlsOptions;
  /** For data streams. Falls back to `client`, then `default`. */
  readonly dataStream?: TlsOptions;
}

/** The slot that data streams use. */
export function dataStreamSlotOf(tls: ClientTls): keyof ClientTls {
  return (['dataStream', 'client'] as const).find((name) => tls[name] !== undefined) ?? 'default';
}

/** The options of RaftClient.create. */
export interface RaftClientOptions {
  /** The group and its peers' addresses; needs at least one peer. */
  readonly group: RaftGroup;
  /**
   * Default: random. A process may reuse the id of an earlier process whose clock was not ahead of
   * its own. Two clients must not use the same id at the same time.
   */
  readonly clientId?: ClientId;
  /** The initial guess of the leader. */
  readonly leaderId?: RaftPeerId;
  /** Settings by name, as values or text. */
  readonly options?: RaftOptions;
  /** Existing properties; `options` are applied to a copy of them. */
  readonly properties?: RaftProperties;
  readonly tls?: ClientTls;
  /** Default: retry forever, without sleep but paced; see RaftClient. */
  readonly retryPolicy?: RetryPolicy;
  /** Default: the one that `raft.rpc.type` names. */
  readonly transport?: RpcTransport;
  /** Where spans are recorded. Default: determined by `raft.otel.tracing.enabled`. */
  readonly tracing?: Tracing;
  /** The registries for the client's call metrics, if any. */
  readonly metrics?: MetricRegistries;
  readonly runtime?: Runtime;
  readonly logger?: Logger;
}

export const CLIENT_OPTIONS: OptionTypesOf<RaftClientOptions> = {
  group: 'object',
  clientId: 'object',
  leaderId: 'string',
  options: 'object',
  properties: 'object',
  tls: 'object',
  retryPolicy: 'object',
  transport: 'object',
  tracing: 'object',
  metrics: 'object',
  runtime: 'object',
  logger: 'object',
};

/** The back-off between attempts to connect to an unreachable server. */
const RECONNECT_BACKOFF_MIN_MS = 100;
const RECONNECT_BACKOFF_MAX_MS = 1_000;
const CONNECT_TIMEOUT_MS = 3_000;
const SEND_BUFFER_BYTES = 1 << 20;
/** Ratis' trailers contain stack traces that exceed 8 KiB (spec: wire-grpc 4.3). */
const MAX_HEADER_LIST_BYTES = 64 * 1024;

export function settingsOf(properties: RaftProperties): ClientSettings {
  return {
    requestTimeoutMs: properties.get('raft.client.rpc.request.timeout'),
    watchRequestTimeoutMs: properties.get('raft.client.rpc.watch.request.timeout'),
    maxOutstandingRequests: properties.get('raft.client.async.outstanding-requests.max'),
    sendDummyRequest: properties.get('raft.client.async.experimental.send-dummy-request'),
    maxMessageBytes: properties.get('raft.grpc.message.size.max'),
    submessageBytes: properties.get('raft.client.message-stream.submessage-size'),
  };
}

/** Limits of the client's channels. */
export function limitsOf(properties: RaftProperties): TransportLimits {
  const maxMessageBytes = properties.get('raft.grpc.message.size.max');
  return {
    maxInboundMessageBytes: maxMessageBytes,
    maxOutboundMessageBytes: maxMessageBytes,
    flowControlWindowBytes: properties.get('raft.grpc.flow.control.window'),
    growsWindow: !isSet(properties, 'raft.grpc.flow.control.window'),
    sendBufferBytes: SEND_BUFFER_BYTES,
    maxHeaderListBytes: MAX_HEADER_LIST_BYTES,
    keepaliveTimeMs: 0,
    keepaliveTimeoutMs: 20_000,
    reconnectBackoffMinMs: RECONNECT_BACKOFF_MIN_MS,
    reconnectBackoffMaxMs: RECONNECT_BACKOFF_MAX_MS,
    connectTimeoutMs: CONNECT_TIMEOUT_MS,
  };
}

/** Throws TlsConfigurationError for a slot that cannot be used. */
export function checkedSlotsOf(
  { tls = {}, transport }: Pick<RaftClientOptions, 'tls' | 'transport'>,
  logger: Logger,
): CheckedSlots {
  const used = [tls.client ?? tls.default, tls.admin ?? tls.default, tls.dataStream];
  return new CheckedSlots(tls, { end: 'client', logger, transport, used, hasPeers: () => false });
}
