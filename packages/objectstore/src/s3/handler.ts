import type { Logger } from 'kontiki';
import type { Semaphore } from 'kontiki/internal';
import { HeldRights } from '../client/access/held-rights.js';
import type { Session } from '../client/access/sessions.js';
import { ACTIONS, type Action, forVersion } from '../model/access/actions.js';
import type { Audit } from '../model/audit.js';
import { messageOf } from '../model/errors.js';
import type { IpRange } from '../model/ip-ranges.js';
import { S3_VOLUME } from '../model/namespace.js';
import { CURRENT } from '../rpc/api/om-api.js';
import { onBehalfOf } from '../rpc/control/requester.js';
import { authorize, authorizeRead } from './access.js';
import { adminErrorReply } from './admin/errors.js';
import { adminActionOf, serveAdmin } from './admin/routes.js';
import { auditEventOf } from './audit.js';
import { type RequestCredentials, verifyWith } from './auth/credentials.js';
import { readCredentials } from './auth/index.js';
import { authenticate, readSession } from './auth/sessions.js';
import { WholeBody } from './body/whole-body.js';
import {
  type BucketCall,
  type Call,
  checkExpectedOwner,
  noSuchBucket,
  type Recalled,
  type Services,
} from './call.js';
import { compact } from './compact.js';
import { type S3Error, toS3Error } from './errors.js';
import type { GatewayMeter } from './gateway-meter.js';
import { bare, clientOf } from './http/client-address.js';
import type { Exchange } from './http/exchange.js';
import { errorReply, type Reply, sendReply } from './http/reply.js';
import {
  isBucketName,
  mayNameEndpoint,
  parseRequest,
  type S3Request,
  versionIdOf,
} from './http/request.js';
import { corsHeaders } from './operations/cors.js';
import { isMinioPath, minioPathOf } from './operations/minio.js';
import { selectionOf } from './operations/ranges.js';
import { isStsRequest, serveSts, stsErrorReply } from './operations/sts.js';
import { plainRequest } from './plain-request.js';
import { isCurrent, isPublicIfCurrent } from './public-version.js';
import { type Found, RecentLookups, recentNameOf } from './recent-lookups.js';
import { type Route, routeOf } from './routes.js';
import { accessLogLine, recordOf, type Trace } from './telemetry.js';

const STS: Route = { name: 'Sts', action: 'none', run: serveSts };
const ADMIN: Route = { name: 'Admin', action: 'none', run: serveAdmin };

export interface HandlerOptions {
  readonly services: Services;
  /** In lower case, longest first. */
  readonly domains: readonly string[];
  readonly requests: Pick<Semaphore, 'acquire' | 'release'>;
  readonly proxies: readonly IpRange[];
  readonly meter: Pick<GatewayMeter, 'begin' | 'record'>;
  readonly accessLog?: ((line: string) => void) | undefined;
  readonly audit?: Audit | undefined;
  readonly logger: Logger;
}

const INSUFFICIENT_STORAGE = 507;
const SPACE_WARNING_MS = 10_000;

/** A request whose route is known, and who it says that it comes from. */
interface Routed extends Pick<Call, 'request' | 'client' | 'keptBody'> {
  readonly route: Route;
  readonly credentials: RequestCredentials | undefined;
  readonly session: Session | undefined;
  /**
   * A signature, a session and the conditions of policies are judged at this time, also if the
   * request is judged again after its body.
   */
  readonly arrivedMs: number;
}

/** Takes a request through routing, authentication and authorization to its operation. */
export class Handler {
  readonly #options: HandlerOptions;
  readonly #recent = new RecentLookups();
  #warnsOfSpaceAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: HandlerOptions) {
    this.#options = options;
  }

  /** Never rejects. */
  async serve(exchange: Exchange): Promise<void> {
    const { services, requests, meter, accessLog, audit, logger } = this.#options;
    const { clock } = services.runtime;
    const startMs = clock.nowMs();
    meter.begin();
    const notes = (accessLog ?? audit) && {};
    const trace: Trace = {
      exchange,
      notes,
      remote: notes && (bare(exchange.message.socket.remoteAddress ?? '') || undefined),
      operation: 'Unknown',
      request: undefined,
      caller: undefined,
      error: undefined,
    };
    try {
      const permit = requests.acquire();
      if (permit !== undefined) await permit;
      exchange.onWait = () => requests.release();
      await this.#respond(trace);
      exchange.leaveQueue();
    } catch (thrown) {
      exchange.leaveQueue();
      await this.#fail(trace, thrown).catch((error) => {
        exchange.abort();
        logger.log('error', 'S3 error reply failed', { requestId: exchange.id, error });
      });
    }
    const durationMs = clock.nowMs() - startMs;
    meter.record(recordOf(trace, durationMs));
    const event = audit && auditEventOf(trace, durationMs);
    if (event !== undefined) audit?.(event);
    try {
      accessLog?.(accessLogLine(trace, clock.wallTimeMs(), durationMs));
    } catch (error) {
      logger.log('warn', 'S3 access log failed', { error });
    }
  }

  async #respond(trace: Trace): Promise<void> {
    const { services, domains, proxies } = this.#options;
    const { exchange } = trace;
    let request = parseRequest(exchange.message, domains);
    if (mayNameEndpoint(request) && !(await this.#lookUp(request, {}, undefined)).bucket) {
      request = parseRequest(exchange.message, []);
    }
    const { headers } = request;
    const client = () => clientOf(exchange, headers, proxies);
    trace.request = request;
    if (trace.notes && proxies.length > 0) trace.remote = client().address;
    const special = isMinioPath(request) ? await minioPathOf(services, request) : undefined;
    if (special !== undefined && special.operation !== 'Admin') {
      trace.operation = special.operation;
      return await sendReply(exchange, await special.serve(client));
    }
    let credentials: RequestCredentials | undefined;
    let route = STS;
    try {
      if (!isStsRequest(request)) {
        credentials = request.method === 'OPTIONS' ? undefined : readCredentials(request);
        if (credentials && credentials.headers !== headers)
          request = { ...request, headers: credentials.headers };
        request = plainRequest(request);
        route = special ? ADMIN : routeOf(request);
      }
    } catch (error) {
      // Even a refusal needs the bucket's CORS headers, or a browser hides it from the page.
      route = { name: 'Unknown', action: 'none', run: () => Promise.reject(error) };
    }
    trace.operation = route.name;
    if (special && trace.notes) trace.notes.name = adminActionOf(request);

    const id = credentials?.accessKeyId;
    const session =
      id === undefined ? undefined : readSession(id, request.headers.get('x-amz-security-token'));
    const name = recentNameOf(route, request, session?.parentId ?? id);
    const keptBody = name === undefined ? undefined : new WholeBody();
    const arrivedMs = services.runtime.clock.wallTimeMs();
    const routed = { request, route, credentials, session, client, keptBody, arrivedMs };
    try {
      if (name !== undefined && (await this.#tryRecent(trace, routed, name))) return;
      const found = await this.#lookUp(request, route, session?.parentId ?? id);
      await this.#perform(trace, routed, found);
      if (name !== undefined) this.#recent.remember(name, found);
    } finally {
      keptBody?.release();
    }
  }

  /** False if the request has had no effect, and must be judged by a lookup of its own. */
  async #tryRecent(trace: Trace, routed: Routed, name: string): Promise<boolean> {
    const found = this.#recent.get(name);
    if (found === undefined) return false;
    const { exchange } = trace;
    const headerCount = exchange.commonHeaders.length;
    const recalled = { revision: found.revision, hasSentCommit: false };
    try {
      await this.#perform(trace, routed, found, recalled);
      return true;
    } catch (error) {
      this.#recent.forget(name);
      const mayHaveCommitted = recalled.hasSentCommit && toS3Error(error).status >= 500;
      if (mayHaveCommitted || exchange.status !== 0 || exchange.isGone) throw error;
      exchange.commonHeaders.length = headerCount;
      trace.caller = undefined;
      return false;
    }
  }

  /** Authenticates and authorizes a request by what a lookup has found, and answers it. */
  async #perform(trace: Trace, routed: Routed, found: Found, recalled?: Recalled): Promise<void> {
    const { services } = this.#options;
    const { exchange, notes } = trace;
    const { request, route, credentials, session, client, keptBody, arrivedMs } = routed;
    const id = credentials?.accessKeyId;
    const { bucket, key: object, upload, level = 1 } = found;
    if (notes) notes.storedKeyId = found.accessKey?.id;
    const cors = bucket?.cors ?? services.defaultCors;
    if (cors) exchange.commonHeaders.push(...corsHeaders(cors, request));
    const nowMs = services.runtime.clock.wallTimeMs();
    const verify = (secret: string) =>
      verifyWith(secret, (one) => credentials?.verify(one, arrivedMs));
    const [accessKey, verifier] =
      id === undefined
        ? []
        : authenticate(id, { accessKey: found.accessKey, session }, nowMs, verify, arrivedMs);
    const signing = credentials?.signing;
    const call: Call = {
      services,
      om: onBehalfOf(exchange, services.om) as Services['om'],
      exchange,
      request,
      operation: route.name,
      timeMs: arrivedMs,
      rights: new HeldRights(services, services.settings.recheckMs),
      accessKey,
      signing,
      verifier,
      client,
      level,
      recalled,
      keptBody,
      bucket,
      object,
      upload,
      notes,
    };
    try {
      const reply = await run(route, call);
      if (reply !== undefined) await sendReply(exchange, reply);
    } finally {
      trace.caller = call.accessKey;
      call.held?.release();
    }
  }

  /** The one read that finds the access key, the bucket, and the object or the upload. */
  #lookUp(request: S3Request, { needs }: Pick<Route, 'needs'>, accessKeyId: string | undefined) {
    const { bucket, key, query } = request;
    const isOfObject = needs !== undefined && needs !== 'upload';
    const args = compact({
      volume: S3_VOLUME,
      knownLevel: CURRENT.knownLevel,
      accessKeyId,
      bucket: bucket !== undefined && isBucketName(bucket) ? bucket : undefined,
      key: needs && key,
      versionId: needs && versionIdOf(query),
      uploadId: needs === 'upload' ? query.get('uploadId') : undefined,
      select: isOfObject && needs !== 'parts' ? selectionOf(request) : undefined,
      withBlocks: needs === 'blocks' || undefined,
      withoutUsage: true,
    });
    return this.#options.services.om.call('lookup', args);
  }

  /** A full store refuses each upload at once, and a warning for each would fill its log too. */
  #levelOfFailure({ status }: S3Error): 'warn' | 'debug' {
    if (status !== INSUFFICIENT_STORAGE) return 'warn';
    const nowMs = this.#options.services.runtime.clock.nowMs();
    if (nowMs < this.#warnsOfSpaceAtMs) return 'debug';
    this.#warnsOfSpaceAtMs = nowMs + SPACE_WARNING_MS;
    return 'warn';
  }

  async #fail(trace: Trace, thrown: unknown): Promise<void> {
    const { exchange, operation } = trace;
    const error = toS3Error(thrown);
    trace.error = error.code;
    if (error.status >= 500 && error.cause !== undefined && !exchange.isGone) {
      const isFault = error.code === 'InternalError';
      const fields = {
        requestId: exchange.id,
        operation,
        error: isFault ? thrown : messageOf(thrown),
      };
      const level = isFault ? 'error' : this.#levelOfFailure(error);
      this.#options.logger.log(level, 'S3 request failed', fields);
    }
    if (
      exchange.isGone ||
      exchange.hasPromisedLength ||
      (exchange.status !== 0 && operation === 'ListenNotification')
    )
      return exchange.abort();
    if (operation === STS.name) return await sendReply(exchange, stsErrorReply(error, exchange.id));
    const resource = trace.request?.rawPath ?? '/';
    const replyOf = operation === ADMIN.name ? adminErrorReply : errorReply;
    await sendReply(exchange, replyOf(error, resource, exchange.id));
  }
}

function hasBucket(call: Call): call is BucketCall {
  return call.bucket !== undefined;
}

function run(route: Route, call: Call): Reply | Promise<Reply | undefined> {
  if (route.action === 'none') return route.run(call);
  if (!hasBucket(call)) throw noSuchBucket(call.request.bucket ?? '');
  if (route.action === 'own') return runAs(undefined, route, call);
  const action = forVersion(route.action, call.request.query.get('versionId'));
  if (action !== 'GetObjectVersion' || !isPublicIfCurrent(call)) return runAs(action, route, call);
  return isCurrent(call).then((isSo) => runAs(isSo ? 'GetObject' : action, route, call));
}

/** Without `action`, the operation authorizes the call itself. */
function runAs(action: Action | undefined, route: Route, call: BucketCall) {
  if (action !== undefined) {
    const isRead = route.needs !== undefined && !ACTIONS[action].isWrite;
    (isRead ? authorizeRead : authorize)(call, action);
  }
  checkExpectedOwner(call.request, 'x-amz-expected-bucket-owner', call.bucket);
  return route.run(call);
}
