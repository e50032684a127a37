/** The ports that users reach. The optional ones are loaded only if they are wanted. */
import type { RunningConsole } from 'kontiki-console';
import type { ClusterClient } from '../../client/cluster-client.js';
import { checkStop } from '../../client/status/stop-check.js';
import { formatAddress, parseAddress } from '../../model/address.js';
import type { NodeRef } from '../../model/blocks.js';
import { s3SettingsOf, startTransferQueue } from '../../s3/index.js';
import {
  type GatewayEnvironment,
  type NodeGateway,
  startNodeGateway,
} from '../gateway/node-gateway.js';
import { DEFAULT_HOST, DEFAULT_S3_PORT } from '../gateway/start-gateway.js';
import { CONSOLE_PORT_OFFSET, startConsole } from './console.js';
import { type OzoneAddress, startOzone } from './ozone.js';

export { DEFAULT_HOST, DEFAULT_S3_PORT };

const GATE_REUSE_MS = 5000;

export interface FrontEnds {
  readonly s3?: NodeGateway & { readonly endpoint: string };
  readonly ozone?: OzoneAddress;
}

export interface FrontEndEnvironment extends GatewayEnvironment {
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
  const { options, client, record, checkReady } = environment;
  const { host = DEFAULT_HOST, tls } = options.s3 ?? {};
  const health = { checkReady, isSafeToStop: stopGateOf(client, record) };
  const gateway = await startNodeGateway(environment, health);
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

function ownQueueOf({ options, directory, runtime, resources }: FrontEndEnvironment) {
  const settings = s3SettingsOf(options.s3?.settings);
  const own = startTransferQueue({ spool: directory.mirror.scratch, settings, runtime });
  return resources.add("the console's transfers", own).queue;
}

/** Starts the web console, if it is wanted. */
export async function startWebConsole(
  environment: FrontEndEnvironment,
  { s3 }: FrontEnds,
): Promise<RunningConsole | undefined> {
  const { options, record, client, logger, resources, audit } = environment;
  if (options.console === undefined) return undefined;
  const { port = parseAddress(record.address).port + CONSOLE_PORT_OFFSET } = options.console;
  const isEverywhere = options.s3?.host === '0.0.0.0' || options.s3?.host === '::';
  const s3EndpointFor =
    s3 &&
    ((hostname: string) =>
      isEverywhere ? s3.endpoint.replace(DEFAULT_HOST, hostname) : s3.endpoint);
  const allowedHosts = (options.declarations?.providers ?? [])
    .flatMap(({ redirectUri }) => (redirectUri ? new URL(redirectUri).hostname : []))
    .concat(options.console.allowedHosts ?? []);
  const running = await startConsole(
    { ...options.console, port, allowedHosts },
    {
      client,
      logger,
      s3EndpointFor,
      queue: s3?.queue ?? ownQueueOf(environment),
      node: record.address,
      audit: audit?.record,
      trustedProxies: options.s3?.trustedProxies,
      autoEncrypt: options.s3?.autoEncrypt,
    },
  );
  return resources.add('console', running);
}
