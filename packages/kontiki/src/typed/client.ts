import {
  type Addresses,
  CONNECT_OPTIONS,
  type ConnectClientOptions,
  connectClient,
} from '../client/connect.js';
import { RaftClient } from '../client/raft-client.js';
import type { CallOptions } from '../client/request-types.js';
import { type OptionTypesOf, requireOptions, requireTimeout } from '../common/option-checks.js';
import { printable } from '../common/printable.js';
import type { Runtime } from '../common/runtime.js';
import { StateMachineException } from '../protocol/exceptions.js';
import type { RaftClientReply } from '../protocol/requests.js';
import type { RetryAction, RetryEvent, RetryPolicy } from '../protocol/retry/policy.js';
import { RETRY_FOREVER_NO_SLEEP } from '../protocol/retry/simple-policies.js';
import { nodeRuntime } from '../runtime/node-runtime.js';
import { Deadlines, EXPIRED } from './deadlines.js';
import { decodeReply, needsMigration } from './define.js';
import { CallTimeoutError } from './errors.js';
import { encodeRequest, MIGRATE, requestHead } from './messages.js';
import { type Program, programOf } from './program.js';
import { QuerySender } from './query-sender.js';
import { errorOfRefusal } from './thrown.js';
import { sizeErrorOf } from './too-large.js';
import type { StateMachineDefinition, TypedCallOptions, TypedQueryOptions } from './types.js';

/** The options of `connect`. */
export interface ConnectOptions extends ConnectClientOptions {
  /**
   * How long a call may take, with its retries, before `CallTimeoutError`. Default: 30 seconds. A
   * command is applied at most once as long as this is below the servers'
   * `raft.server.retrycache.expirytime`.
   */
  readonly timeoutMs?: number;
}

/** What a typed client has besides its commands and queries. */
export interface ClientHandle extends AsyncDisposable {
  /** The underlying client, for administration. */
  readonly raft: RaftClient;
  /** Rejects the calls in flight and closes the connections, which keep the process alive. */
  close(): Promise<void>;
}

/** The client of a definition, such as `ClientOf<typeof bank>`. */
export type ClientOf<Definition> =
  Definition extends StateMachineDefinition<unknown, infer Calls> ? Calls & ClientHandle : never;

const OPTIONS: OptionTypesOf<ConnectOptions> = { ...CONNECT_OPTIONS, timeoutMs: 'number' };
const CALL_OPTIONS: OptionTypesOf<TypedCallOptions> = { signal: 'signal', timeoutMs: 'number' };
const QUERY_OPTIONS: OptionTypesOf<TypedQueryOptions> = {
  ...CALL_OPTIONS,
  member: 'string',
  stale: 'boolean',
};
const TIMEOUT_MS = 30_000;
const FAILURES_MAX = 5;

/** The latest distinct reasons for retries, to explain a timeout. */
class RecentFailures implements RetryPolicy {
  readonly #policy: RetryPolicy;
  readonly #clock: Runtime['clock'];
  readonly #failures = new Map<string, { readonly error: Error; readonly atMs: number }>();

  constructor(policy: RetryPolicy, clock: Runtime['clock']) {
    this.#policy = policy;
    this.#clock = clock;
  }

  handle(event: RetryEvent): RetryAction {
    if (event.cause !== undefined) this.record(event.cause);
    return this.#policy.handle(event);
  }

  record(error: Error): void {
    this.#failures.delete(error.message);
    this.#failures.set(error.message, { error, atMs: this.#clock.nowMs() });
    const [oldest = ''] = this.#failures.keys();
    if (this.#failures.size > FAILURES_MAX) this.#failures.delete(oldest);
  }

  within(durationMs: number): Error[] {
    const fromMs = this.#clock.nowMs() - durationMs;
    return [...this.#failures.values()]
      .filter(({ atMs }) => atMs >= fromMs)
      .map((one) => one.error);
  }

  toString(): string {
    return this.#policy.toString();
  }
}

/** Sends the calls of one client, in the order in which they are made. */
class Caller {
  readonly #program: Program;
  readonly #raft: RaftClient;
  readonly #timeoutMs: number;
  readonly #queries: QuerySender;
  readonly #deadlines: Deadlines;
  readonly #failures: RecentFailures;

  constructor(
    program: Program,
    raft: RaftClient,
    timeoutMs: number,
    runtime: Runtime,
    failures: RecentFailures,
  ) {
    this.#program = program;
    this.#raft = raft;
    this.#timeoutMs = timeoutMs;
    this.#queries = new QuerySender(raft.async(), runtime, (error) => failures.record(error));
    this.#deadlines = new Deadlines(runtime);
    this.#failures = failures;
  }

  methodOf(name: string, isCommand: boolean) {
    const program = this.#program;
    const head = requestHead(program.version, name);
    const api = this.#raft.async();
    const known = isCommand ? CALL_OPTIONS : QUERY_OPTIONS;
    return async (input?: unknown, options?: TypedQueryOptions): Promise<unknown> => {
      if (options !== undefined) requireOptions(name, options, known);
      const timeoutMs = options?.timeoutMs ?? this.#timeoutMs;
      requireTimeout(name, 'timeoutMs', timeoutMs);
      const message = encodeRequest(head, input, program.codec);
      const limit = this.#deadlines.limit(timeoutMs, options?.signal);
      let reply: Uint8Array | undefined;
      try {
        const { call } = limit;
        const sent = isCommand ? api.send(message, call) : this.#read(name, message, call, options);
        reply = (await sent).message;
      } catch (error) {
        if (error === EXPIRED) throw this.#timeout(name, isCommand, timeoutMs);
        throw sizeErrorOf(error, name, isCommand) ?? errorOfRefusal(error);
      } finally {
        limit.release();
      }
      return decodeReply(program, reply);
    };
  }

  /** The first query of a client of a new version may have to migrate the state. */
  async #read(
    name: string,
    message: Uint8Array,
    call: CallOptions,
    { member, stale: isStale = false }: TypedQueryOptions = {},
  ): Promise<RaftClientReply> {
    const first = member ?? (isStale ? this.#raft.leaderId : undefined);
    const query = { name, message, signal: call.signal, member: first, isStale };
    let refusals = 0;
    for (let reply = await this.#queries.send(query); ; ) {
      if (!needsMigration(reply.message)) return reply;
      const { version, codec } = this.#program;
      const migration = encodeRequest(requestHead(version, MIGRATE), null, codec);
      const migrating = this.#raft.async().send(migration, call);
      const [migrated] = await Promise.allSettled([migrating]);
      const isRefused =
        migrated.status === 'rejected' && migrated.reason instanceof StateMachineException;
      if (!isRefused) decodeReply(this.#program, (await migrating).message);
      reply = await this.#queries.send({ ...query, member: undefined });
      // A leader that has postponed the migration lets the old version run the queries that it has.
      // The postponement may have ended just before this query, so one refusal proves nothing.
      if (isRefused && needsMigration(reply.message) && refusals++ > 0) throw migrated.reason;
      // A follower may know of an upgrade before the leader does.
      if (needsMigration(reply.message)) await this.#queries.pause();
    }
  }

  #timeout(name: string, isCommand: boolean, timeoutMs: number): CallTimeoutError {
    const failures = this.#failures.within(timeoutMs);
    const tried =
      failures.map(({ message }) => message).join('; ') || `${this.#raft.leaderId} is silent`;
    const effect = isCommand ? ', and may or may not be applied' : '';
    const blocker = isCommand
      ? 'long command or migration blocks them'
      : 'long call blocks them. If this query may be slow, add an index, or use ' +
        '"slowQueries" on SQLite';
    const text =
      `${name} got no reply within ${timeoutMs} ms${effect}: ${tried}. Check that a majority of ` +
      `the servers is running, and that no ${blocker}`;
    const cause = failures.at(-1);
    return new CallTimeoutError(printable(text), cause && { cause });
  }
}

/**
 * Connects to the group that runs `definition`, and returns a client with one method for each
 * command and query. One address is enough: the server there names the other members. Commands
 * are applied in the order in which they are called, and a query sees those called before it.
 *
 * `target` may also be a `RaftClient`, such as one of the test kit; closing the result closes it.
 *
 * Rejects with ConnectError if no server answers in time or has the group, and with
 * InvalidArgumentError for a malformed address or an unknown option.
 */
export async function connect<Calls>(
  definition: StateMachineDefinition<unknown, Calls>,
  target: Addresses | RaftClient,
  options: ConnectOptions = {},
): Promise<Calls & ClientHandle> {
  const program = programOf(definition, 'connect: the first argument');
  const isGiven = target instanceof RaftClient;
  requireOptions('connect', options, isGiven ? { timeoutMs: 'number' } : OPTIONS);
  const { timeoutMs = TIMEOUT_MS, ...connection } = options;
  requireTimeout('connect', 'timeoutMs', timeoutMs);
  const runtime = options.runtime ?? nodeRuntime();
  const failures = new RecentFailures(options.retryPolicy ?? RETRY_FOREVER_NO_SLEEP, runtime.clock);
  const raft = isGiven
    ? target
    : await connectClient(target, { ...connection, retryPolicy: failures });
  const caller = new Caller(program, raft, timeoutMs, runtime, failures);
  const close = () => raft.close();
  const methods = [...program.handlers].map(([name, { kind }]) => [
    name,
    caller.methodOf(name, kind === 'command'),
  ]);
  return { ...Object.fromEntries(methods), raft, close, [Symbol.asyncDispose]: close };
}
