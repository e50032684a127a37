/** A client whose every reply is compared with the model. It makes one request at a time. */
import type { SeededRandom, SimProcess } from 'kontiki/internal/simulator';
import { isStoreError, messageOf } from '#src/model/errors.js';
import type { Call, Prediction, Principal, Reply } from '../../model/calls.js';
import type { Request } from '../../model/checker.js';
import { forClient } from '../../model/client-calls.js';
import { replyOfResponse } from '../../model/comparison.js';
import type { CopySource } from '../../model/object-writes.js';
import { predictS3 } from '../../model/s3.js';
import { type Fields, NO_BYTES } from '../../model/state.js';
import { WRITES } from '../../model/witness.js';
import type { Run } from '../../run.js';
import { CALL_TIMEOUT_MS, isCrowded, minPartBytesOf } from '../../settings.js';
import { type HttpResponse, sendHttp } from '../../world/gateway.js';
import { type Client, command, connect } from '../client.js';
import { policyText } from './documents.js';
import { type Framing, type Key, requestOf, urlOf } from './http.js';

/** What an operation says about its S3 request. */
export interface Sent extends Pick<Call, 'operation' | 'method' | 'bucket' | 'meaning'> {
  readonly key?: string;
  readonly query?: Readonly<Record<string, string | number | undefined>>;
  readonly headers?: Readonly<Record<string, string | undefined>>;
  readonly body?: Buffer | string | undefined;
  readonly framing?: Framing | undefined;
}

const FAILURES = /^(no reply|50[03]|507|200 \w|\d+ (RequestTimeout|RequestTimeTooSkewed))/;
/** A request that is held up may bring a date that has passed. */
const RETAINS = /^(PutObject(Retention)?|PostObject|CopyObject|CreateMultipartUpload)$/;
const CLIENT_FAILURES = /^(Unavailable|UploadExpired|Corrupt|Internal|\w*Closed|\w*Cluster\w*)$/;
const PAGED = /^(listKeys|listSnapshots|diffSnapshots)$/;
/** No retention that a visitor asks for ends sooner. */
export const LEAST_RETENTION_MS = 1000;
const ANONYMOUS_PERCENT = 6;

function defined(fields: Sent['query'] = {}): Fields {
  const entries = Object.entries(fields).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries.map(([name, value]) => [name, `${value}`]));
}

export class Visitor {
  readonly run: Run;
  readonly random: SeededRandom;
  /** Undefined for one that uses the store's own client. */
  readonly principal: Principal | undefined;
  /** Its last request has had a reply that a fault can have caused. */
  hasFailed = false;
  readonly #host: string;
  readonly #process: SimProcess;
  #key: Key | undefined;
  #keyCount = 0;
  #client: Client | undefined;
  #request: Request | undefined;
  /** The ids of the calls by which that request has read pages. */
  readonly #pages = new Set<string>();

  constructor(run: Run, host: string, random: SeededRandom, principal: Principal | undefined) {
    this.run = run;
    this.random = random;
    this.principal = principal;
    this.#host = host;
    this.#process = run.world.startProcess(host);
  }

  get wallTimeMs(): number {
    return Math.floor(this.#process.clock.wallTimeMs());
  }

  /** Resolves to the document of the reply, if the request has succeeded. */
  async send(sent: Sent): Promise<string | undefined> {
    const { run, random } = this;
    const startedMs = run.nowMs;
    const key = this.#key ?? (await this.#createKey());
    const servers = run.nodes.filter((one) => one.node?.clusterId === run.clusterId);
    const server = random.pick(servers);
    this.hasFailed = true;
    if (key === undefined || server === undefined) return undefined;
    const isRead = /^(GET|HEAD)$/.test(sent.method) && sent.bucket !== '';
    const isAnonymous = sent.method === 'OPTIONS' || (isRead && random.chance(ANONYMOUS_PERCENT));
    const call: Call = {
      ...sent,
      principal: isAnonymous ? undefined : this.principal,
      key: sent.key ?? '',
      query: defined(sent.query),
      headers: defined(sent.headers),
      body: typeof sent.body === 'string' ? Buffer.from(sent.body) : (sent.body ?? NO_BYTES),
    };
    const request = this.#begin(call, server.host);
    // The entries of a request are known by its access key.
    run.replies.open.set(key.id, request);
    const http = requestOf(call, isAnonymous ? undefined : key, this.wallTimeMs, sent.framing);
    const route = { client: this.#process, server, timeoutMs: CALL_TIMEOUT_MS };
    const response: HttpResponse | Error = await sendHttp(run, route, http).catch((error) => error);
    const reply =
      response instanceof Error
        ? { status: `no reply: ${response.message}` }
        : replyOfResponse(response, call.operation === 'GetObject');
    this.hasFailed = !run.replies.end(request, reply, this.#isExcused(call, reply, startedMs));
    // The entry of this request may still come, so the next request needs another key.
    if (this.hasFailed) this.#key = undefined;
    if (this.hasFailed || response instanceof Error || response.status >= 300) return undefined;
    return call.operation === 'GetObject' ? '' : `${response.body}`;
  }

  /**
   * Calls the store's own client. `use` resolves to what the model predicts. `isFixed` says that it
   * reads only what no write can change.
   */
  async ask(
    [method, bucket, ...details]: readonly [method: string, bucket: string, ...details: unknown[]],
    predict: Prediction,
    use: (client: Client) => Promise<string | Buffer>,
    { isFixed = false } = {},
  ): Promise<void> {
    const { run } = this;
    this.#client ??= await connect(run, this.#host, ({ method: called, requestId }) => {
      if (this.#request && WRITES.has(called)) run.replies.open.set(requestId, this.#request);
      if (PAGED.test(called)) this.#pages.add(requestId);
    });
    this.hasFailed = true;
    if (this.#client === undefined) return;
    // Otherwise a write could go by settings from before its call.
    this.#client.cluster.bucketDefaults.forget();
    const text = `${this.#host}: ${method} ${bucket} ${JSON.stringify(details)}`;
    const request = run.replies.begin(text, bucket === '' ? [] : [bucket], forClient(predict));
    this.#request = request;
    this.#pages.clear();
    const before = run.replies.state.get(bucket);
    const reply = await use(this.#client).then(
      (body): Reply => ({ status: 'ok', body }),
      (error): Reply => ({ status: isStoreError(error) ? error.reason : messageOf(error) }),
    );
    // Each page shows one state, but all pages together do so only if nothing changes in between.
    const isMixed = this.#pages.size > 1 && !isFixed && run.replies.state.get(bucket) !== before;
    const isExcused = isMixed || (!run.isCalm && CLIENT_FAILURES.test(reply.status));
    this.hasFailed = !run.replies.end(request, reply, isExcused);
  }

  leave(): void {
    this.#client?.kill();
    this.#process.end();
  }

  #begin(call: Call, server: string): Request {
    const { operation, bucket, principal, headers, body, meaning } = call;
    const source = 'x-amz-copy-source' in headers ? [(meaning as CopySource).bucket] : [];
    const who = `${this.#host} as ${principal?.user ?? 'nobody'} at ${server}`;
    const what = `${urlOf(call)} ${JSON.stringify(headers)}`;
    const content = meaning === undefined ? `${body.length} bytes` : JSON.stringify(meaning);
    const predict = predictS3(call, minPartBytesOf(this.run.scenario));
    const buckets = bucket === '' ? [] : [bucket, ...source];
    return this.run.replies.begin(`${who}: ${operation} ${what} ${content}`, buckets, predict);
  }

  #isExcused({ method, operation }: Call, { status }: Reply, startedMs: number): boolean {
    const { isCalm, scenario, nowMs } = this.run;
    if (isCalm) return false;
    // Without a document, the refusal of a gateway whose clock is wrong looks like any other.
    const mayBeSkewed = method === 'HEAD' && status === '403' && !isCrowded(scenario);
    const isLate = RETAINS.test(operation) && nowMs - startedMs > LEAST_RETENTION_MS / 2;
    return FAILURES.test(status) || mayBeSkewed || (isLate && status === '400 InvalidArgument');
  }

  async #createKey(): Promise<Key | undefined> {
    const { policy, ...limits } = this.principal!;
    const key = { id: `${this.#host}-${++this.#keyCount}`, secret: 'of-a-visitor' };
    const whole = { ...key, ...limits, ...(policy && { policy: policyText(policy, undefined) }) };
    const { error } = await command(this.run, ({ cluster }) =>
      cluster.om.call('createAccessKey', { key: whole }),
    );
    this.#key = error === undefined ? key : undefined;
    return this.#key;
  }
}
