/** The S3 gateway. It keeps no state, so any number of gateways can serve one store. */

import type { Logger, MetricRegistries, Runtime } from 'kontiki';
import { MessagePool } from 'kontiki/internal';
import type { DataAccess, TransferQueue } from '../client/data/data-access.js';
import type { Audit } from '../model/audit.js';
import type { OmKeys } from '../rpc/api/protection-api.js';
import type { ServiceClient } from '../rpc/control/service.js';
import { HashQueue } from './body/hash-queue.js';
import { Md5Lanes } from './body/md5-lanes.js';
import { Spool, type SpoolOptions } from './body/spool.js';
import { transferQueueOf } from './body/transfer-queue.js';
import type { Services } from './call.js';
import { CommitGroups } from './commit-groups.js';
import { GatewayMeter } from './gateway-meter.js';
import { Handler } from './handler.js';
import type { AcceptorOptions, ConnectionSource } from './http/acceptor.js';
import { parseProxies } from './http/client-address.js';
import { HttpServer, type HttpServerOptions, type S3Tls } from './http/server.js';
import { Turnstile } from './http/turnstile.js';
import { InlineOffers } from './inline-offers.js';
import { Limits } from './limits.js';
import { corsOfOrigins } from './operations/cors.js';
import { DEFAULT_S3_SETTINGS, type S3Settings, s3SettingsOf } from './settings.js';
import { Tally } from './tally.js';
import { type RequestRecord, S3_METRICS } from './telemetry.js';

export type { ConnectionSource, RequestRecord, S3Settings, S3Tls };
export { DEFAULT_S3_SETTINGS, S3_METRICS, s3SettingsOf };

type Steering = Pick<
  HttpServer,
  'descriptor' | 'adopt' | 'shed' | 'setAccepting' | 'stopListening' | 'abort'
>;
type Listener = Steering & Pick<HttpServer, 'port' | 'connections' | 'updateTls' | 'close'>;

/** How a gateway works together with those on the node's other threads. */
export interface GatewayTeam extends Pick<AcceptorOptions, 'source' | 'handOver'> {
  readonly tally: Tally;
  /** Takes the requests of a thread, whose own metrics nobody reads. */
  onServed?(record: RequestRecord): void;
  threads?(): number;
}

/** What the node does with a gateway that is one of several. */
export interface GatewayMember extends Steering {
  /** Keeps to this part of each limit for which requests wait, besides what the others leave. */
  divideLimits(gateways: number): void;
  /** Its open connections, and the requests that it has served since the last call or serves. */
  takeLoad(): { readonly connections: number; readonly requests: number };
  /** Adds a request of another thread to its metrics. */
  count(record: RequestRecord): void;
  countFailedThread(): void;
}

/** Stands in for Node's HTTP server. */
export interface S3Platform {
  listen(options: HttpServerOptions): Promise<Listener>;
}

export interface S3GatewayOptions {
  readonly om: Services['om'] & ServiceClient<OmKeys>;
  readonly spool: SpoolOptions;
  /** Addresses and networks whose `X-Forwarded-For` and `X-Forwarded-Proto` are believed. */
  readonly trustedProxies?: readonly string[] | undefined;
  /** Origins that may use the buckets without CORS rules. */
  readonly allowedOrigins?: readonly string[] | undefined;
  readonly allowAnonymousWrites?: boolean | undefined;
  readonly autoEncrypt?: boolean | undefined;
  readonly publicMetrics?: boolean | undefined;
  /** For `mc admin info` and MinIO's metrics. */
  readonly cluster?: Services['cluster'];
  /** For MinIO's health checks. */
  readonly health?: Pick<Services, 'checkReady' | 'isSafeToStop'> | undefined;
  readonly data: DataAccess;
  readonly host: string;
  /** 0 chooses a free port. */
  readonly port: number;
  /** With it, the port serves HTTPS only. */
  readonly tls?: S3Tls | undefined;
  /** Host names under which `BUCKET.NAME` addresses a bucket, besides `localhost`. */
  readonly domains?: readonly string[] | undefined;
  /** Called after each request with a line of JSON, without a line feed. */
  readonly accessLog?: ((line: string) => void) | undefined;
  /** Called after each request of a user. */
  readonly audit?: Audit | undefined;
  readonly platform?: S3Platform | undefined;
  readonly team?: GatewayTeam | undefined;
  readonly metrics: MetricRegistries;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly settings?: Partial<S3Settings> | undefined;
}

export interface S3Gateway {
  readonly port: number;
  readonly member: GatewayMember;
  /** For the transfers of the node's console. */
  readonly queue: TransferQueue;
  /** New connections get this certificate. If it is unusable, this throws and the old one stays. */
  updateTls(tls: S3Tls): void;
  /** Stops listening, lets requests in flight finish for `closeGraceMs`, and then breaks them. */
  close(): Promise<void>;
}

/**
 * Of the uploads and of the downloads that do not stream, this many hold their buffers at a time.
 */
const BURSTS = 8;
const RANGES = 64;
const SLOW_RANGES = 32;
/** Of the slow uploads and of the slow downloads, this many go on in one tick of the event loop. */
const SLOW_PER_TICK = 2;
const KEY_NAMES_MS = 10_000;

/** Throws for options that the gateway would refuse. */
export function checkS3Options(
  options: Pick<S3GatewayOptions, 'trustedProxies' | 'allowedOrigins'> = {},
): void {
  parseProxies(options.trustedProxies);
  corsOfOrigins(options.allowedOrigins);
}

/** In lower case, longest first. */
function domainsOf({ domains = [] }: S3GatewayOptions): string[] {
  return ['localhost', ...domains]
    .map((domain) => domain.toLowerCase())
    .sort((left, right) => right.length - left.length);
}

/** The permits and buffers that requests share, apart from those of streaming transfers. */
function sharedResourcesOf(settings: typeof DEFAULT_S3_SETTINGS, limits: Limits, runtime: Runtime) {
  const { timers } = runtime;
  return {
    bursts: limits.queue('bursts', BURSTS),
    ranges: limits.queue('ranges', RANGES),
    copies: limits.queue('copies', settings.maxTransfers),
    buffers: limits.queue('buffers', settings.maxBuffers),
    // Each thread has memory of its own, and a share of so few slots would leave it idle.
    largeBodies: limits.undividedQueue(Math.ceil(settings.maxBuffers / 4)),
    largeDocuments: limits.queue('largeDocuments', settings.maxLargeDocuments),
    slowRanges: limits.queue('slowRanges', SLOW_RANGES),
    slowDownloads: new Set() as Services['slowDownloads'],
    slowReads: new Turnstile(SLOW_PER_TICK, timers),
    slowWrites: new Turnstile(SLOW_PER_TICK, timers),
    slices: new MessagePool(timers),
    slabs: MessagePool.pageAligned(timers),
    hashQueue: new HashQueue(runtime),
  } satisfies Partial<Services>;
}

/** The names are asked for again after a while, because a rotation changes them. */
function keyNamesOf(om: S3GatewayOptions['om'], { clock }: Runtime): Services['prepareEncryption'] {
  let names: readonly string[] = [];
  let untilMs = Number.NEGATIVE_INFINITY;
  return async () => {
    if (clock.nowMs() < untilMs) return names;
    const { keyNames } = await om.call('prepareEncryption', {});
    names = keyNames ?? [];
    // A leader of 0.2.0 has none, and SSE-KMS needs them as soon as the upgrade is finished.
    if (keyNames !== undefined) untilMs = clock.nowMs() + KEY_NAMES_MS;
    return names;
  };
}

function memberOf(server: Listener, limits: Limits, meter: GatewayMeter): GatewayMember {
  return {
    descriptor: () => server.descriptor(),
    adopt: (socket) => server.adopt(socket),
    shed: (count) => server.shed(count),
    setAccepting: (isAccepting) => server.setAccepting(isAccepting),
    stopListening: () => server.stopListening(),
    abort: () => server.abort(),
    divideLimits: (gateways) => limits.divide(gateways),
    takeLoad: () => ({ connections: server.connections, requests: meter.takeRequests() }),
    count: (record) => meter.count(record),
    countFailedThread: () => meter.countFailedThread(),
  };
}

/** The same queue as a gateway's, for the console of a node that has no gateway. */
export function startTransferQueue(
  options: Pick<S3GatewayOptions, 'spool' | 'settings' | 'runtime'>,
) {
  const { runtime } = options;
  const settings = { ...DEFAULT_S3_SETTINGS, ...options.settings };
  const limits = new Limits(settings.queueTimeoutMs, runtime.timers);
  const spool = new Spool(options.spool, settings.maxSpoolBytes, runtime.random);
  const transfers = new Tally().count('transfers', settings.maxTransfers);
  const own = { transfers, spool, settings, runtime, intakeMemory: { bytes: 0 } };
  const queue = transferQueueOf({ ...sharedResourcesOf(settings, limits, runtime), ...own });
  return { queue, close: () => spool.close() };
}

export async function startS3Gateway(options: S3GatewayOptions): Promise<S3Gateway> {
  const { om, data, host, tls, metrics, runtime, logger } = options;
  const settings = { ...DEFAULT_S3_SETTINGS, ...options.settings };
  const { team = { tally: new Tally() } } = options;
  const limits = new Limits(settings.queueTimeoutMs, runtime.timers, team.tally);
  const requests = limits.queue('requests', settings.maxRequests);
  const spool = new Spool(options.spool, settings.maxSpoolBytes, runtime.random, team.tally);
  let isClosing = false;
  const services: Services = {
    om,
    data,
    md5: new Md5Lanes(runtime.timers, logger),
    transfers: team.tally.count('transfers', settings.maxTransfers),
    listeners: team.tally.count('listeners', settings.maxListeners),
    spool,
    settings,
    runtime,
    ...options.health,
    ...sharedResourcesOf(settings, limits, runtime),
    commits: new CommitGroups(om, runtime.timers),
    inlineOffers: new InlineOffers(runtime.clock, team.tally),
    intakeMemory: { bytes: 0 },
    allowsAnonymousWrites: options.allowAnonymousWrites ?? false,
    defaultCors: corsOfOrigins(options.allowedOrigins),
    isClosing: () => isClosing,
    logger,
    cluster: options.cluster,
    hasPublicMetrics: options.publicMetrics ?? false,
    encryptsAll: options.autoEncrypt ?? false,
    prepareEncryption: keyNamesOf(om, runtime),
  };
  const [domains, proxies] = [domainsOf(options), parseProxies(options.trustedProxies)];
  const registry = metrics.acquireSet(S3_METRICS, 'gateway');
  const meter = new GatewayMeter(registry, team, requests);
  const handler = new Handler({ ...options, services, domains, requests, proxies, meter });
  const connections = team.tally.count('connections', settings.maxConnections);
  let server: Listener;
  try {
    const listener = { host, port: options.port, tls, settings, connections, runtime, logger };
    server = await (options.platform ?? HttpServer).listen({
      ...listener,
      source: team.source,
      handOver: team.handOver,
      serve: (exchange) => handler.serve(exchange),
    });
  } catch (error) {
    metrics.release(registry.info);
    throw error;
  }
  registry.gauge('spooled', () => spool.usedBytes);
  registry.gauge('hashThreads', () => 0);

  let closed: Promise<void> | undefined;
  const close = async (): Promise<void> => {
    isClosing = true;
    await server.close();
    await spool.close();
    metrics.release(registry.info);
  };
  return {
    port: server.port,
    member: memberOf(server, limits, meter),
    queue: transferQueueOf(services),
    updateTls: (renewed) => server.updateTls(renewed),
    close() {
      closed ??= close();
      return closed;
    },
  };
}
