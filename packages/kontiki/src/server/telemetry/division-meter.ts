import type { Counter } from '../../metrics/counter.js';
import type { MetricSet } from '../../metrics/definition.js';
import type { MetricRegistries } from '../../metrics/metric-registries.js';
import type { MetricRegistry, Readers } from '../../metrics/metric-registry.js';
import {
  APPENDER_METRICS,
  ELECTION_METRICS,
  type ElectionMetrics,
  GROUP_METRICS,
  GRPC_APPENDER_METRICS,
  type GroupMetrics,
  STATE_MACHINE_METRICS,
  type StateMachineMetrics,
} from '../../metrics/sets/division-metrics.js';
import { LOG_METRICS, type LogMetrics } from '../../metrics/sets/log-metrics.js';
import { SERVER_METRICS, type ServerMetrics } from '../../metrics/sets/server-metrics.js';
import { EntryKind } from '../../proto/wire/types.js';
import { memberIdText, type RaftGroupId, type RaftPeerId } from '../../protocol/ids.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import { ReplicationLevel, type RequestType } from '../../protocol/requests.js';
import {
  APPENDER_GAUGES,
  type DivisionView,
  ELECTION_GAUGES,
  GROUP_GAUGES,
  GRPC_APPENDER_GAUGES,
  SERVER_GAUGES,
  STATE_MACHINE_GAUGES,
} from './division-gauges.js';
import type { RequestMeter } from './measured-sink.js';
import { PeerMeter } from './peer-meter.js';
import { WriteProbe } from './write-probe.js';

/** The names of the replication levels in metrics. */
const LEVEL_NAMES = Object.entries(ReplicationLevel)
  .sort(([, a], [, b]) => a - b)
  .map(([name]) => name);

/** Measures one division. */
export class DivisionMeter {
  readonly log: LogMetrics;
  readonly server: ServerMetrics;
  readonly election: ElectionMetrics;
  readonly group: GroupMetrics;
  readonly stateMachine: StateMachineMetrics;
  readonly probe: WriteProbe;
  /** The registry in which the log registers its size gauges. */
  readonly logRegistry: MetricRegistry;
  /** When the last election of this member ended; -1 if none did. */
  lastElectionMs = -1;
  /** When the division was created. */
  readonly sinceMs: number;
  readonly #registries: MetricRegistries;
  /** The acquired registries, each with its division gauges. */
  readonly #acquired: (readonly [MetricRegistry, Readers<DivisionView> | undefined])[] = [];
  readonly #nowMs: () => number;
  readonly #server: MetricRegistry;
  readonly #grpc: MetricRegistry;
  readonly #machineEntries: Counter;
  readonly #requests: Readonly<Record<Exclude<RequestType['kind'], 'watch'>, RequestMeter>>;
  readonly #watches: (RequestMeter | undefined)[] = [];
  #campaignSinceMs = -1;

  constructor(
    registries: MetricRegistries,
    selfId: RaftPeerId,
    groupId: RaftGroupId,
    nowMs: () => number,
  ) {
    const prefix = memberIdText(selfId, groupId);
    const labels = { server: selfId, group: groupId.uuid };
    const acquire = (set: MetricSet, gauges?: Readers<DivisionView>): MetricRegistry => {
      const registry = registries.acquireSet(set, prefix, labels);
      this.#acquired.push([registry, gauges]);
      return registry;
    };
    this.#registries = registries;
    this.#nowMs = nowMs;
    this.sinceMs = nowMs();
    const group = acquire(GROUP_METRICS, GROUP_GAUGES);
    this.group = group.instruments(GROUP_METRICS);
    this.probe = new WriteProbe(this.group, nowMs);
    this.#server = acquire(SERVER_METRICS, SERVER_GAUGES);
    this.server = this.#server.instruments(SERVER_METRICS);
    this.logRegistry = acquire(LOG_METRICS);
    this.log = this.logRegistry.instruments(LOG_METRICS);
    const machine = acquire(STATE_MACHINE_METRICS, STATE_MACHINE_GAUGES);
    this.stateMachine = machine.instruments(STATE_MACHINE_METRICS);
    const elections = acquire(ELECTION_METRICS, ELECTION_GAUGES);
    this.election = elections.instruments(ELECTION_METRICS);
    acquire(APPENDER_METRICS, APPENDER_GAUGES);
    this.#grpc = acquire(GRPC_APPENDER_METRICS, GRPC_APPENDER_GAUGES);
    this.#grpc.instruments(GRPC_APPENDER_METRICS);
    this.#machineEntries = this.log.stateMachineLogEntryCount;
    this.#requests = requestMeters(this.server);
  }

  /** Connects the gauges to the division's state. */
  observe(view: DivisionView): void {
    for (const [registry, gauges] of this.#acquired) {
      if (gauges !== undefined) registry.observe(gauges, view);
    }
  }

  /** Releases the registries, which removes this division from the metrics. */
  release(): void {
    for (const [{ info }] of this.#acquired.splice(0)) this.#registries.release(info);
  }

  requestMeter(type: RequestType): RequestMeter {
    if (type.kind !== 'watch') return this.#requests[type.kind];
    this.#watches[type.replication] ??= {
      time: this.#server.timer('clientWatch<level>Request', levelOf(type.replication)),
      failures: this.server.numFailedClientWatchOnServer,
    };
    return this.#watches[type.replication] as RequestMeter;
  }

  watchRefused(level: ReplicationLevel): void {
    this.#server.counter('numWatch<level>RequestQueueLimitHits', levelOf(level)).increment();
  }

  watchesTimedOut(level: ReplicationLevel, count: number): void {
    this.#server.counter('numWatch<level>RequestTimeout', levelOf(level)).increment(count);
  }

  writeRefused(reason: 'elements' | 'bytes'): void {
    this.server.numResourceLimitHits.increment();
    if (reason === 'elements') this.server.numRequestQueueLimitHits.increment();
    else this.server.numRequestsByteSizeLimitHits.increment();
  }

  /** Counts a committed entry that is about to be applied. */
  committed(kind: EntryKind): void {
    if (kind === EntryKind.STATE_MACHINE) this.#machineEntries.increment();
    else if (kind === EntryKind.CONFIGURATION) this.log.configLogEntryCount.increment();
    else if (kind === EntryKind.METADATA) this.log.metadataLogEntryCount.increment();
  }

  roleChanged(role: RaftPeerRole): void {
    this.probe.forget();
    const nowMs = this.#nowMs();
    const isCandidate = role === RaftPeerRole.CANDIDATE;
    if (isCandidate && this.#campaignSinceMs < 0) {
      this.election.timeoutCount.increment();
      this.#campaignSinceMs = nowMs;
    } else if (!isCandidate && this.#campaignSinceMs >= 0) {
      this.election.electionCount.increment();
      this.election.electionTime.record(nowMs - this.#campaignSinceMs);
      this.#campaignSinceMs = -1;
      this.lastElectionMs = nowMs;
    }
  }

  /** Creates the meter for a follower. A reply after `timeoutMs` counts as timed out. */
  follower(peerId: RaftPeerId, timeoutMs: number): PeerMeter {
    return new PeerMeter(this.#grpc, peerId, timeoutMs);
  }

  /** Counts the start of a snapshot transfer, in chunks or by notification. */
  snapshotSent(inChunks: boolean): void {
    this.#grpc.counter('num_install_snapshot').increment();
    if (inChunks) this.server.numInstallSnapshot.increment();
  }
}

function levelOf(level: ReplicationLevel): { readonly level: string } {
  return { level: LEVEL_NAMES[level] ?? String(level) };
}

function requestMeters(metrics: ServerMetrics) {
  const stream = { time: undefined, failures: metrics.numFailedClientStreamOnServer };
  return {
    write: { time: metrics.clientWriteRequest, failures: metrics.numFailedClientWriteOnServer },
    read: { time: metrics.clientReadRequest, failures: metrics.numFailedClientReadOnServer },
    staleRead: {
      time: metrics.clientStaleReadRequest,
      failures: metrics.numFailedClientStaleReadOnServer,
    },
    forward: { time: undefined, failures: metrics.numFailedClientWriteOnServer },
    messageStream: stream,
    dataStream: stream,
  };
}
