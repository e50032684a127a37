import type { Logger } from 'kontiki';
import { messageOf } from '../model/errors.js';
import { S3_VOLUME } from '../model/namespace.js';
import { type RequestCredentials, unknownAccessKey, verifyWith } from './auth/credentials.js';
import { readCredentials } from './auth/index.js';
import {
  authorize,
  type BucketCall,
  type Call,
  checkExpectedOwner,
  noSuchBucket,
  type Services,
} from './call.js';
import { compact } from './compact.js';
import { toS3Error } from './errors.js';
import type { Exchange } from './http/exchange.js';
import type { Limiter } from './http/limiter.js';
import { errorReply, type Reply, sendReply } from './http/reply.js';
import { isBucketName, parseRequest, type S3Request, versionIdOf } from './http/request.js';
import { corsHeaders } from './operations/cors.js';
import { type Route, routeOf } from './routes.js';
import { accessLogLine, type RequestMeter, type Trace } from './telemetry.js';

export interface HandlerOptions {
  readonly services: Services;
  /** In lower case, longest first. */
  readonly domains: readonly string[];
  readonly requests: Pick<Limiter, 'run'>;
  readonly meter: Pick<RequestMeter, 'record'>;
  readonly accessLog: ((line: string) => void) | undefined;
  readonly logger: Logger;
}

/** Takes a request through routing, authentication and authorization to its operation. */
export class Handler {
  readonly #options: HandlerOptions;

  constructor(options: HandlerOptions) {
    this.#options = options;
  }

  /** Never rejects. */
  async serve(exchange: Exchange): Promise<void> {
    const { services, requests, meter, accessLog, logger } = this.#options;
    const { clock } = services.runtime;
    const startMs = clock.nowMs();
    const trace: Trace = {
      exchange,
      remote: accessLog && exchange.message.socket.remoteAddress,
      operation: 'Unknown',
      request: undefined,
      caller: undefined,
      error: undefined,
    };
    try {
      await requests.run(() => this.#answer(trace)).catch((error) => this.#fail(trace, error));
    } catch (error) {
      exchange.abort();
      logger.log('error', 'S3 error reply failed', { requestId: exchange.id, error });
    }
    const durationMs = clock.nowMs() - startMs;
    meter.record(trace, durationMs);
    try {
      accessLog?.(accessLogLine(trace, clock.wallTimeMs(), durationMs));
    } catch (error) {
      logger.log('warn', 'S3 access log failed', { error });
    }
  }

  async #answer(trace: Trace): Promise<void> {
    const { services, domains } = this.#options;
    const { exchange } = trace;
    let request = parseRequest(exchange.message, domains);
    trace.request = request;
    let credentials: RequestCredentials | undefined;
    let route: Route;
    try {
      credentials = request.method === 'OPTIONS' ? undefined : readCredentials(request);
      if (credentials && credentials.headers !== request.headers)
        request = { ...request, headers: credentials.headers };
      route = routeOf(request);
    } catch (error) {
      // Even a refusal needs the bucket's CORS headers, or a browser hides it from the page.
      route = { name: 'Unknown', action: 'none', run: () => Promise.reject(error) };
    }
    trace.operation = route.name;

    const found = await this.#lookUp(request, route, credentials);
    const { bucket, accessKey, key: object } = found;
    if (bucket?.cors) exchange.commonHeaders.push(...corsHeaders(bucket.cors, request));
    if (credentials !== undefined && accessKey === undefined)
      throw unknownAccessKey(credentials.accessKeyId);
    const nowMs = services.runtime.clock.wallTimeMs();
    const verifier =
      accessKey && verifyWith(accessKey.secret, (secret) => credentials?.verify(secret, nowMs));
    const call: Call = { services, exchange, request, accessKey, verifier, bucket, object };
    try {
      const reply = await run(route, call);
      if (reply !== undefined) await sendReply(exchange, reply);
    } finally {
      trace.caller = call.accessKey;
      call.held?.release();
    }
  }

  /** The one read that tells the access key, the bucket and the object. */
  #lookUp(request: S3Request, { needs }: Route, credentials: RequestCredentials | undefined) {
    const { bucket, key, query } = request;
    const args = compact({
      volume: S3_VOLUME,
      accessKeyId: credentials?.accessKeyId,
      bucket: bucket !== undefined && isBucketName(bucket) ? bucket : undefined,
      key: needs && key,
      versionId: needs && versionIdOf(query),
      withBlocks: needs === 'blocks' || undefined,
    });
    return this.#options.services.om.call('lookup', args);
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
      this.#options.logger.log(isFault ? 'error' : 'warn', 'S3 request failed', fields);
    }
    if (exchange.isGone || exchange.hasPromisedLength) return exchange.abort();
    const resource = trace.request?.rawPath ?? '/';
    await sendReply(exchange, errorReply(error, resource, exchange.id));
  }
}

function hasBucket(call: Call): call is BucketCall {
  return call.bucket !== undefined;
}

function run(route: Route, call: Call): Reply | Promise<Reply | undefined> {
  if (route.action === 'none') return route.run(call);
  if (!hasBucket(call)) throw noSuchBucket(call.request.bucket ?? '');
  if (route.action !== 'form') authorize(call, route.action, call.bucket, call.object);
  checkExpectedOwner(call.request, 'x-amz-expected-bucket-owner', call.bucket);
  return route.run(call);
}
