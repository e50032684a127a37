import type { Logger } from 'kontiki';
import type { Connection, RunningConsole, StoreSource } from 'kontiki-console';
import type { ClusterClient } from '../../client/cluster-client.js';
import type { TransferQueue } from '../../client/data/data-access.js';
import { type AuditNotes, auditEventOf } from '../../console/audit.js';
import type { Presign } from '../../console/index.js';
import { type Audit, type AuditEvent, jsonLine, kindOf } from '../../model/audit.js';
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
  /** Absent in the demo, whose console belongs to no node. */
  readonly queue?: TransferQueue | undefined;
  /** The address of the node itself. */
  readonly node?: string | undefined;
  readonly audit?: Audit | undefined;
}

function browserOf(connection: Connection, proxies: readonly IpRange[]): Connection {
  const { address: remoteAddress, isSecure, forwardedFor, forwardedProto } = connection;
  const headers = new Map<string, string>();
  if (forwardedFor !== undefined) headers.set('x-forwarded-for', forwardedFor);
  if (forwardedProto !== undefined) headers.set('x-forwarded-proto', forwardedProto);
  const client = clientOf({ message: { socket: { remoteAddress } }, isSecure }, headers, proxies);
  return { ...connection, ...client };
}

/** The access log has only S3, so the node's own log tells what was changed in the console. */
function logChange(logger: Logger, event: AuditEvent): void {
  const { name, error, user, bucket, object, versionId, objects, tags } = event;
  if (error !== undefined || !logger.isEnabled('info') || /^(read|signIn)$/.test(kindOf(name)))
    return;
  const subject = jsonLine({ bucket, object, versionId, objects, ...tags });
  logger.log('info', `console: ${name} ${subject} by ${user}`);
}

/** Until the first request, only the console's listener is loaded. */
export async function startConsole(
  { s3Url, tls: https, ...options }: ConsoleOptions,
  environment: ConsoleEnvironment,
): Promise<RunningConsole> {
  const { client, logger, s3EndpointFor, trustedProxies, audit } = environment;
  const { autoEncrypt, node, queue } = environment;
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
    (await import('../../console/index.js')).storeSourceOf(client, {
      presign,
      autoEncrypt,
      node,
      queue,
    });
  const notes = new WeakMap<Connection, AuditNotes>();
  const clientFor = (from: Connection) => {
    if (!notes.has(from)) notes.set(from, {});
    return { ...browserOf(from, proxies), notes: notes.get(from) };
  };
  const store: StoreSource = {
    hasPublicGateway: s3Url !== undefined,
    gatewayUrlFor: endpointFor,
    authenticate: async (credentials, timeoutMs, from) =>
      (await load()).authenticate(credentials, timeoutMs, from && clientFor(from)),
    resume: async (token, timeoutMs, from) =>
      (await load()).resume(token, timeoutMs, clientFor(from)),
    listProviders: async () => (await load()).listProviders(),
    beginSignIn: async (...given) => (await load()).beginSignIn(...given),
    finishSignIn: async (sealed, query, from) =>
      (await load()).finishSignIn(sealed, query, from && clientFor(from)),
    served(request) {
      const connection = clientFor(request.connection);
      const event = auditEventOf({ ...request, connection }, connection.notes ?? {});
      audit?.(event);
      logChange(logger, event);
    },
  };
  const { startStoreConsole } = await import('kontiki-console');
  return await startStoreConsole({ ...options, https, store, logger });
}
