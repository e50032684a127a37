/** The ports that users reach. The optional ones are loaded only if they are wanted. */
import { type MetricRegistries, withPrefix } from 'kontiki';
import type { RunningConsole } from 'kontiki-console';
import type { ClusterClient } from '../../client/cluster-client.js';
import { SharedClock } from '../../client/shared-clock.js';
import { checkStop } from '../../client/status/stop-check.js';
import { withDefaults } from '../../common/options.js';
import { formatAddress, parseAddress } from '../../model/address.js';
import type { NodeRef } from '../../model/blocks.js';
import { DEFAULT_S3_SETTINGS, type S3Gateway, startS3Gateway } from '../../s3/index.js';
import type { Resources } from '../resources.js';
import type { RoleEnvironment } from '../roles.js';
import { CONSOLE_PORT_OFFSET, startConsole } from './console.js';
import { type OzoneAddress, startOzone } from './ozone.js';

export const DEFAULT_S3_PORT = 9878;
const GATE_REUSE_MS = 5000;
export const DEFAULT_HOST = '127.0.0.1';

export interface FrontEnds {
  readonly s3?: S3Gateway & { readonly endpoint: string };
  readonly ozone?: OzoneAddress;
}

export interface FrontEndEnvironment extends RoleEnvironment {
  readonly metrics: MetricRegistries;
  readonly resources: Resources;
  /** Rejects unless the node is ready. */
  readonly checkReady?: () => Promise<void>;
}

export async function startFrontEnds(environment: FrontEndEnvironment): Promise<FrontEnds> {
  const { roles } = environment.record;
  return {
    ...(roles.includes('s3') && { s3: await startS3(environment) }),
    ...(environment.options.ozone && {
      ozone: await startOzone(environment, environment.resources),
    }),
  };
}

/** A URL that reaches a server from this machine. */
export function localUrl(isSecure: boolean, host: string, port: number): string {
  const reachable = host === '0.0.0.0' || host === '::' ? DEFAULT_HOST : host;
  return `${isSecure ? 'https' : 'http'}://${formatAddress({ host: reachable, port })}`;
}

async function startS3(environment: FrontEndEnvironment): Promise<NonNullable<FrontEnds['s3']>> {
  const { options, client, metrics, runtime, logger, resources } = environment;
  const { host = DEFAULT_HOST, port = DEFAULT_S3_PORT, tls, domains, accessLog } = options.s3 ?? {};
  const { trustedProxies, allowedOrigins, allowAnonymousWrites, autoEncrypt } = options.s3 ?? {};
  const { directory, record, platform, checkReady } = environment;
  const clock = new SharedClock(client.om, runtime.clock, logger);
  await clock.refresh();
  const gateway = await startS3Gateway({
    om: client.om,
    data: client.data,
    cluster: client,
    publicMetrics: options.s3?.publicMetrics,
    host,
    port,
    ...(tls && { tls }),
    ...(domains && { domains }),
    ...(accessLog && { accessLog }),
    settings: withDefaults('s3', DEFAULT_S3_SETTINGS, options.s3?.settings),
    trustedProxies,
    allowedOrigins,
    allowAnonymousWrites,
    autoEncrypt,
    spool: directory.mirror.scratch,
    health: { checkReady, isSafeToStop: stopGateOf(client, record) },
    platform: platform.s3,
    metrics,
    runtime: { ...runtime, clock },
    logger: withPrefix(logger, 's3'),
  });
  resources.add('S3 gateway', gateway);
  return Object.assign(gateway, { endpoint: localUrl(tls !== undefined, host, gateway.port) });
}

/** Anyone can ask, and a reply takes calls to every node, so callers share one for a moment. */
function stopGateOf(client: ClusterClient, { id, address }: NodeRef): () => Promise<boolean> {
  const { clock } = client.runtime;
  let shared: { untilMs: number; isSafe: Promise<boolean> } | undefined;
  return () => {
    if (shared === undefined || clock.nowMs() >= shared.untilMs) {
      const isSafe = checkStop(client, { id, address }, undefined).then((check) => check.isSafe);
      shared = { untilMs: clock.nowMs() + GATE_REUSE_MS, isSafe };
    }
    return shared.isSafe;
  };
}

/** Starts the web console, if it is wanted. */
export async function startWebConsole(
  { options, record, client, logger, resources }: FrontEndEnvironment,
  { s3 }: FrontEnds,
): Promise<RunningConsole | undefined> {
  if (options.console === undefined) return undefined;
  const { port = parseAddress(record.address).port + CONSOLE_PORT_OFFSET } = options.console;
  const isEverywhere = options.s3?.host === '0.0.0.0' || options.s3?.host === '::';
  const s3EndpointFor =
    s3 &&
    ((hostname: string) =>
      isEverywhere ? s3.endpoint.replace(DEFAULT_HOST, hostname) : s3.endpoint);
  const running = await startConsole(
    { ...options.console, port },
    {
      client,
      logger,
      s3EndpointFor,
      trustedProxies: options.s3?.trustedProxies,
      autoEncrypt: options.s3?.autoEncrypt,
    },
  );
  return resources.add('console', running);
}
