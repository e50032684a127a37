import type { Logger } from 'kontiki';
import type { Connection, RunningConsole, StoreSource } from 'kontiki-console';
import type { ClusterClient } from '../../client/cluster-client.js';
import type { Presign } from '../../console/index.js';
import type { IpRange } from '../../model/ip-ranges.js';
import { clientOf, parseProxies } from '../../s3/http/client-address.js';
import { presignDownload } from '../../s3/presign.js';
import type { ConsoleOptions } from '../config/options.js';

/** After the six cluster ports and the one for metrics. */
export const CONSOLE_PORT_OFFSET = 7;

export interface ConsoleEnvironment {
  readonly client: ClusterClient;
  readonly logger: Logger;
  /** The S3 gateway for share links, given the name under which a browser reaches the console. */
  readonly s3EndpointFor: ((hostname: string) => string) | undefined;
  /** Those of the S3 gateway, so that a policy sees the same client in both. */
  readonly trustedProxies?: readonly string[] | undefined;
  readonly autoEncrypt?: boolean | undefined;
}

function browserOf(connection: Connection, proxies: readonly IpRange[]): Connection {
  const { address: remoteAddress, isSecure, forwardedFor, forwardedProto } = connection;
  const headers = new Map<string, string>();
  if (forwardedFor !== undefined) headers.set('x-forwarded-for', forwardedFor);
  if (forwardedProto !== undefined) headers.set('x-forwarded-proto', forwardedProto);
  const client = clientOf({ message: { socket: { remoteAddress } }, isSecure }, headers, proxies);
  return { ...connection, ...client };
}

/** Until the first request, only the console's listener is loaded. */
export async function startConsole(
  { s3Url, tls: https, ...options }: ConsoleOptions,
  { client, logger, s3EndpointFor, trustedProxies, autoEncrypt }: ConsoleEnvironment,
): Promise<RunningConsole> {
  const endpointFor = s3Url === undefined ? s3EndpointFor : () => s3Url;
  const presign: Presign | undefined =
    endpointFor &&
    ((request, credentials) =>
      presignDownload({
        ...request,
        credentials,
        endpoint: endpointFor(request.hostname),
        nowMs: client.runtime.clock.wallTimeMs(),
      }));
  const proxies = parseProxies(trustedProxies);
  const load = async () =>
    (await import('../../console/index.js')).storeSourceOf(client, { presign, autoEncrypt });
  const store: StoreSource = {
    hasPublicGateway: s3Url !== undefined,
    authenticate: async (credentials, timeoutMs, from) =>
      (await load()).authenticate(credentials, timeoutMs, from && browserOf(from, proxies)),
    resume: async (token, timeoutMs, from) =>
      (await load()).resume(token, timeoutMs, browserOf(from, proxies)),
    listProviders: async () => (await load()).listProviders(),
    beginSignIn: async (...given) => (await load()).beginSignIn(...given),
    finishSignIn: async (...given) => (await load()).finishSignIn(...given),
  };
  const { startStoreConsole } = await import('kontiki-console');
  return await startStoreConsole({ ...options, https, store, logger });
}
