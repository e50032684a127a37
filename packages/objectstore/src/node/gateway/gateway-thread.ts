/**
 * The program of a gateway thread: the same gateway and cluster client as on the main thread. It
 * reaches its own node through the channel, and other nodes through connections of its own.
 */
import { type Logger, MetricRegistries } from 'kontiki';
import { ClusterClient } from '../../client/cluster-client.js';
import { type Audit, auditLineOf } from '../../model/audit.js';
import { StoreError } from '../../model/errors.js';
import { EARLY_PARSERS } from '../../om/early-parsers.js';
import { parseLookup } from '../../om/methods/lookup.js';
import { type Batch, Channel, type Handlers } from '../../rpc/channel.js';
import { Connections } from '../../rpc/control/connections.js';
import type { ControlHandler } from '../../rpc/control/control-protocol.js';
import type { RequestRecord, S3Gateway } from '../../s3/index.js';
import { Tally } from '../../s3/tally.js';
import { raftPropertiesFor } from '../config/raft-properties.js';
import { followingMoves } from '../recovery/moves.js';
import { KeptLookups, type KeptLookupsOptions } from './kept-lookups.js';
import { LentFrames } from './lent-frames.js';
import type { InnerPlatform } from './platform.js';
import {
  type Certificates,
  type Conditions,
  type MainApi,
  packRecord,
  type ThreadApi,
  type ThreadSetup,
} from './protocol.js';
import { startGateway } from './start-gateway.js';
import { ThreadDrives } from './thread-drives.js';
import { forwardingLogger } from './thread-log.js';
import { ThreadReads } from './thread-reads.js';
import { ThreadWrites } from './thread-writes.js';

const SERVED_MS = 20;

interface Parts {
  readonly connections: Connections;
  readonly client: ClusterClient;
  readonly gateway: S3Gateway;
}

/** A clone has turned each Buffer into a Uint8Array. */
function withBuffers<Value>(value: Value): Value {
  if (value instanceof Uint8Array) return Buffer.from(value) as Value;
  if (Array.isArray(value)) return value.map(withBuffers) as Value;
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).map(([name, one]) => [name, withBuffers(one)]);
  return Object.fromEntries(entries) as Value;
}

export class GatewayThread {
  readonly #platform: InnerPlatform;
  readonly #channel: Channel<ThreadApi, MainApi>;
  readonly #frames: LentFrames;
  #conditions: Conditions = { threads: 1, spoolDirectory: '', moves: undefined, promptDisks: [] };
  readonly #served: RequestRecord[] = [];
  #parts: Parts | undefined;
  #isRetiring = false;

  constructor(platform: InnerPlatform) {
    const { post, runtime } = platform;
    this.#platform = platform;
    this.#frames = new LentFrames(runtime.timers);
    this.#channel = new Channel({
      post,
      timers: runtime.timers,
      handlers: this.#handlers(),
      // An uncaught error ends the thread, which is then replaced.
      onFailure: (error) =>
        runtime.timers.defer(() => {
          throw error;
        }),
    });
  }

  receive(batch: Batch): void {
    this.#channel.receive(batch);
  }

  /** Breaks its connections, because the thread is about to end. */
  abort(): void {
    this.#parts?.gateway.member.abort();
    this.#reportServed();
    this.#channel.flush();
  }

  #handlers(): Handlers<ThreadApi> {
    return {
      start: async ({ attached }) => {
        this.#parts = await this.#start(attached);
        this.#platform.busy();
      },
      check: ({ shed, ...conditions }) => {
        const { member } = this.#started().gateway;
        this.#conditions = conditions;
        member.divideLimits(conditions.threads);
        member.shed(this.#isRetiring ? Number.POSITIVE_INFINITY : shed);
        return { ...member.takeLoad(), busy: this.#platform.busy() };
      },
      adopt: ({ attached }) => this.#started().gateway.member.adopt(attached),
      updateTls: ({ attached }) => this.#updateTls(withBuffers(attached)),
      takeBack: ({ loanId }) => this.#frames.takeBack(loanId),
      retire: () => {
        this.#isRetiring = true;
        this.#started().gateway.member.stopListening();
      },
      close: async () => {
        const { gateway, client, connections } = this.#started();
        await gateway.close();
        this.#reportServed();
        await client.close();
        await connections.close();
      },
    };
  }

  /** The requests of a short time share one notice. */
  #noteServed(record: RequestRecord): void {
    if (this.#served.push(record) > 1) return;
    this.#platform.runtime.timers.schedule(SERVED_MS, () => this.#reportServed(), true);
  }

  #reportServed(): void {
    const records = this.#served.splice(0);
    if (records.length === 0) return;
    this.#channel.notify('served', { records: records.map(packRecord) });
    this.#channel.flush();
  }

  #started(): Parts {
    if (this.#parts === undefined) throw new StoreError('Internal', 'the thread has not started');
    return this.#parts;
  }

  async #start(setup: ThreadSetup): Promise<Parts> {
    const channel = this.#channel;
    const { runtime, fileSystem, s3: platform } = this.#platform;
    const certificates = withBuffers(setup.certificates);
    this.#conditions = setup.conditions;
    const logger = forwardingLogger(setup.logLevels, (line) => channel.notify('log', line));
    const conditions = (): Conditions => this.#conditions;
    const timeoutMs = setup.diskTimeoutMs;
    const drives = new ThreadDrives({ runtime, fileSystem, timeoutMs, conditions });
    const { connections, client } = this.#connect({ ...setup, certificates }, drives, logger);
    const accessLog = (line: string): void => channel.notify('accessLog', { line });
    const s3 = { ...setup.s3, tls: certificates.https, ...(setup.hasAccessLog && { accessLog }) };
    const audit: Audit = (event) => {
      const timeMs = runtime.clock.wallTimeMs();
      const origin = { clusterId: setup.cluster.id, node: setup.node.address, timeMs };
      channel.notify('audit', auditLineOf(event, origin));
    };
    const gateway = await startGateway(s3, {
      audit: setup.hasAuditLog ? audit : undefined,
      client,
      logger,
      platform,
      spool: drives.spool(setup.row, () => this.#conditions),
      health: {
        checkReady: () => channel.call('checkReady', {}),
        isSafeToStop: async () => (await channel.call('isSafeToStop', {})).isSafe,
      },
      metrics: new MetricRegistries(),
      team: {
        tally: new Tally(setup.tally, setup.row),
        source: setup.source,
        onServed: (record) => this.#noteServed(record),
      },
    });
    gateway.member.divideLimits(conditions().threads);
    return { connections, client, gateway };
  }

  #connect(setup: ThreadSetup, drives: ThreadDrives, logger: Logger): Omit<Parts, 'gateway'> {
    const channel = this.#channel;
    const { node, hasDatanode, cluster, packBytes } = setup;
    const tls = setup.certificates.cluster;
    const own = this.#platform.runtime;
    const runtime = setup.conditions.moves
      ? followingMoves(own, () => this.#conditions.moves)
      : own;
    const promptDisks = (): readonly string[] => this.#conditions.promptDisks;
    const reads = hasDatanode ? new ThreadReads({ channel, runtime, promptDisks }) : undefined;
    const local = { address: node.address, dispatch: this.#dispatcher(setup, reads) };
    const connections = new Connections({ tls, runtime, local });
    const writes = new ThreadWrites({
      ...{ channel, drives, runtime, packBytes },
      nodeId: node.id,
      frames: this.#frames,
    });
    const client = new ClusterClient({
      cluster,
      connections,
      tls,
      settings: setup.transfer,
      raft: raftPropertiesFor('datanode', setup.raft),
      localNodeId: node.id,
      localDisks: {
        blocks: () => reads,
        fileSystem: this.#platform.fileSystem,
        readsPerDisk: drives.readsPerDrive,
      },
      localPieces: (id) => (hasDatanode && id === node.id ? writes : undefined),
      localWrites: () => (hasDatanode ? writes : undefined),
      runtime,
      logger,
    });
    return { connections, client };
  }

  /** Serves the control calls to this thread's own node. */
  #dispatcher({ omStamps: stamps }: ThreadSetup, reads: ThreadReads | undefined): ControlHandler {
    const channel = this.#channel;
    const { runtime } = this.#platform;
    const onPlaces: KeptLookupsOptions['onPlaces'] = (places, isKept) =>
      isKept ? reads?.keep(places) : reads?.keepOnce(places);
    const lookups =
      stamps && new KeptLookups({ channel, runtime, stamps, parse: parseLookup, onPlaces });
    const pass: ControlHandler = async (given) => {
      const parse = given.service === 'om' ? EARLY_PARSERS.get(given.method) : undefined;
      if (parse === undefined) return (await channel.call('control', given)).result;
      const attached = JSON.stringify(parse(given.args));
      const request = Object.assign({}, given, { args: undefined, attached });
      return (await channel.call('control', request)).result;
    };
    return (given) =>
      lookups !== undefined && given.service === 'om' && given.method === 'lookup'
        ? lookups.lookUp(given)
        : pass(given);
  }

  #updateTls({ cluster, https }: Certificates): void {
    const { gateway, client, connections } = this.#started();
    if (https !== undefined) gateway.updateTls(https);
    if (cluster === undefined) return;
    connections.updateTls(cluster);
    client.blocks.updateTls(cluster);
  }
}
