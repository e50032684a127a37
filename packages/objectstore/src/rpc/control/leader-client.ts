import type { Runtime } from 'kontiki';
import { backoffMs, sleep } from '../../common/time.js';
import { isStoreError, StoreError, withNextStep } from '../../model/errors.js';
import { isUnknownMethod, upgradeNeeded } from '../api/upgrade.js';
import type { Connections } from './connections.js';
import type { ControlRequest, ServiceName } from './control-protocol.js';
import type { ArgsOf, CallOptions, MethodName, ResultOf, ServiceClient } from './service.js';
import { isUnreachable, UnreachableMembers } from './unreachable-members.js';

export interface LeaderClientOptions {
  readonly service: ServiceName;
  readonly clusterId: string;
  /** Addresses to start with. Redirects add others. */
  readonly members: readonly string[];
  readonly connections: Pick<Connections, 'send' | 'localAddress'>;
  readonly runtime: Runtime;
  readonly timeoutMs?: number | undefined;
}

export const DEFAULT_CALL_TIMEOUT_MS = 45_000;
/** A hung member is left after this long. It doubles with each timeout there, for a slow one. */
const FIRST_ATTEMPT_MS = 2000;
const MAX_ATTEMPT_MS = 8000;
const MAX_MEMBERS = 32;
/** A new leader is found at most this long after its election. */
const MAX_PAUSE_MS = 100;
/** A member that forwards a call must report its failure before the caller's attempt ends. */
const FORWARD_SHARE = 0.9;
/** For this long after this process's member has not served a method, it is not asked first. */
const SKIP_LOCAL_MS = 5000;

/** Where one attempt goes. */
interface Route {
  readonly address: string;
  /** The leader to which the member at `address` is to forward the call. */
  readonly to?: string;
}

/** What the failed attempts of one call have shown. */
interface Failures {
  /** By address. */
  readonly errors: Map<string, StoreError>;
  /** The timeouts by `nameOf` their routes. */
  readonly timeouts: Map<string, number>;
  /** When the call last went to the target itself, or else when it began. */
  directAtMs: number;
}

const nameOf = ({ address, to }: Route): string => (to === undefined ? address : `to ${to}`);

/**
 * Calls a replicated service: it follows redirects, and waits out elections. If it cannot reach the
 * leader, it asks another member to forward the call.
 */
export class LeaderClient<Api> implements ServiceClient<Api> {
  readonly #options: LeaderClientOptions;
  readonly #idPrefix: string;
  /** Until when each method goes to the target, and not to this process's member first. */
  readonly #skipsLocalUntilMs = new Map<string, number>();
  readonly #unreachable: UnreachableMembers;
  #members: readonly string[];
  #target: string;
  /** The member that was last asked to forward a call. */
  #relay = '';
  #lastId = 0;

  constructor(options: LeaderClientOptions) {
    const [first] = options.members;
    if (first === undefined) throw new StoreError('InvalidArgument', 'no address was given');
    this.#options = options;
    this.#members = options.members;
    this.#target = first;
    this.#unreachable = new UnreachableMembers(options.connections, options.runtime.clock);
    this.#idPrefix = Buffer.from(options.runtime.random.bytes(12)).toString('base64url');
  }

  /** The addresses at which it looks for members. */
  get members(): readonly string[] {
    return this.#members;
  }

  /** Adds addresses at which members may be found. */
  learn(addresses: readonly string[]): void {
    this.#members = [...new Set([...addresses, ...this.#members])].slice(0, MAX_MEMBERS);
  }

  async call<Name extends MethodName<Api>>(
    method: Name,
    args: ArgsOf<Api, Name>,
    options: CallOptions = {},
  ): Promise<ResultOf<Api, Name>> {
    const { service, clusterId, runtime } = this.#options;
    const requestId = options.requestId ?? this.#idPrefix + (++this.#lastId).toString(36);
    let request: ControlRequest = { clusterId, service, method, requestId, args };
    const timeoutMs = options.timeoutMs ?? this.#options.timeoutMs ?? DEFAULT_CALL_TIMEOUT_MS;
    const startMs = runtime.clock.nowMs();
    let failures: Failures | undefined;
    let route = this.#localRoute(method, startMs) ?? this.#route();
    for (let attempt = 0; ; attempt++) {
      const sentAtMs = attempt === 0 ? startMs : runtime.clock.nowMs();
      const remainingMs = timeoutMs - (sentAtMs - startMs);
      if (remainingMs <= 0) throw timedOut(service, method, timeoutMs, failures?.errors);
      const timeouts = failures?.timeouts.get(nameOf(route)) ?? 0;
      const attemptMs = Math.min(remainingMs, FIRST_ATTEMPT_MS * 2 ** timeouts, MAX_ATTEMPT_MS);
      let isRedirected: boolean;
      try {
        return (await this.#send(route, request, attemptMs, options.signal)) as ResultOf<Api, Name>;
      } catch (error) {
        if (isUnknownMethod(error)) throw upgradeNeeded(service, method, error);
        if (!isStoreError(error, 'Unavailable', 'WrongCluster')) throw error;
        failures ??= { errors: new Map(), timeouts: new Map(), directAtMs: startMs };
        // The last attempt may be too short for the reply that names the cause.
        const isCutShort = attemptMs === remainingMs && (isUnreachable(error) || isLate(error));
        const { address, to } = route;
        if (!isCutShort || !failures.errors.has(address)) failures.errors.set(address, error);
        const isSilent = to === undefined && runtime.clock.nowMs() - sentAtMs > attemptMs / 2;
        if (isLate(error) || isSilent) failures.timeouts.set(nameOf(route), timeouts + 1);
        isRedirected = this.#noteFailure(route, method, error);
      }
      if (failures.errors.has(this.#route().address)) {
        // A leader that refuses a call is asked again less often than members during an election.
        const pauseMs = backoffMs(attempt, isRedirected ? MAX_PAUSE_MS : undefined);
        await sleep(runtime, pauseMs, options.signal);
      }
      if (options.argsOfRetry !== undefined) {
        request = { ...request, args: options.argsOfRetry() };
        const spentMs = Math.round(runtime.clock.nowMs() - startMs);
        if (request.args === undefined) throw timedOut(service, method, spentMs, failures.errors);
      }
      route = this.#route(failures);
    }
  }

  #send({ address, to }: Route, request: ControlRequest, attemptMs: number, signal?: AbortSignal) {
    const timeoutMs = Math.floor(FORWARD_SHARE * attemptMs);
    const sent = to === undefined ? request : { ...request, forward: { to, timeoutMs } };
    return this.#options.connections.send(address, sent, attemptMs, signal);
  }

  #localRoute(method: string, nowMs: number): Route | undefined {
    const { localAddress: address } = this.#options.connections;
    if (address === undefined || !this.#members.includes(address)) return undefined;
    return nowMs >= (this.#skipsLocalUntilMs.get(method) ?? nowMs) ? { address } : undefined;
  }

  /** A call that no member has forwarded for long tries the target itself once more. */
  #route(failures?: Failures): Route {
    const { connections, runtime } = this.#options;
    const to = this.#target;
    if (!this.#unreachable.has(to)) return { address: to };
    const relays = this.#members.filter(
      (one) => one !== to && one !== connections.localAddress && !this.#unreachable.has(one),
    );
    const isOverdue = failures && runtime.clock.nowMs() - failures.directAtMs > MAX_ATTEMPT_MS;
    if (isOverdue) failures.directAtMs = runtime.clock.nowMs();
    if (isOverdue || relays.length === 0) return { address: to };
    if (!relays.includes(this.#relay)) this.#relay = nextAfter(this.#relay, relays);
    return { address: this.#relay, to };
  }

  /**
   * Chooses the next target. A leader that is merely not ready for this call stays the target, and
   * then the result is false.
   */
  #noteFailure({ address, to }: Route, method: string, error: StoreError): boolean {
    const { connections, runtime } = this.#options;
    const { leader, members } = error.details;
    if (typeof members === 'string' && members !== '') this.learn(members.split(','));
    const mustMove =
      members !== undefined || isUnreachable(error) || error.reason === 'WrongCluster';
    if (address === connections.localAddress) {
      if (mustMove) this.#skipsLocalUntilMs.set(method, runtime.clock.nowMs() + SKIP_LOCAL_MS);
    } else if (!isUnreachable(error)) this.#unreachable.delete(address);
    else if (!isLate(error)) this.#unreachable.add(address);
    if (to !== undefined && mustMove && address === this.#relay) {
      const others = this.#members.filter((one) => one !== to && one !== connections.localAddress);
      this.#relay = nextAfter(address, others);
    }
    if (typeof leader === 'string') this.#target = leader;
    else if (mustMove && (to ?? address) === this.#target) {
      this.#target = nextAfter(this.#target, this.#members);
    }
    return mustMove;
  }
}

const isLate = ({ details }: StoreError): boolean => details['isLate'] === true;

function nextAfter(address: string, members: readonly string[]): string {
  const sorted = members.toSorted();
  return sorted.find((member) => member > address) ?? sorted[0] ?? address;
}

function timedOut(
  service: string,
  method: string,
  timeoutMs: number,
  failures: ReadonlyMap<string, StoreError> = new Map(),
): StoreError {
  const tried = [...failures].map(([address, { message }]) =>
    message.includes(address) ? message : `${address}: ${message}`,
  );
  return withNextStep(
    'Unavailable',
    `the ${service.toUpperCase()} did not complete ${method} within ${timeoutMs} ms ` +
      `(${tried.join('; ')})`,
    'Run `kontiki-objectstore status` to see which nodes are down',
    { cause: [...failures.values()].at(-1) },
  );
}
