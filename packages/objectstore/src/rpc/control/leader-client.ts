import type { Runtime } from 'kontiki';
import { backoffMs, sleep } from '../../common/time.js';
import { isStoreError, StoreError, withNextStep } from '../../model/errors.js';
import { isUnknownMethod, upgradeNeeded } from '../api/upgrade.js';
import type { Connections } from './connections.js';
import type { ServiceName } from './control-protocol.js';
import type { ArgsOf, CallOptions, MethodName, ResultOf, ServiceClient } from './service.js';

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
/** A hung member is left after this long. It doubles with each attempt, for a slow one. */
const FIRST_ATTEMPT_MS = 2000;
const MAX_ATTEMPT_MS = 8000;
const MAX_MEMBERS = 32;

/** Calls a replicated service: it follows redirects, and waits out elections. */
export class LeaderClient<Api> implements ServiceClient<Api> {
  readonly #options: LeaderClientOptions;
  readonly #idPrefix: string;
  /** The methods that a follower has redirected. The others go to this process's member first. */
  readonly #leaderMethods = new Set<string>();
  #members: readonly string[];
  #target: string;
  #lastId = 0;

  constructor(options: LeaderClientOptions) {
    const [first] = options.members;
    if (first === undefined) throw new StoreError('InvalidArgument', 'no address was given');
    this.#options = options;
    this.#members = options.members;
    this.#target = first;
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
    const { service, clusterId, connections, runtime } = this.#options;
    const requestId = options.requestId ?? this.#idPrefix + (++this.#lastId).toString(36);
    const request = { clusterId, service, method, requestId, args };
    const timeoutMs = options.timeoutMs ?? this.#options.timeoutMs ?? DEFAULT_CALL_TIMEOUT_MS;
    const deadlineMs = runtime.clock.nowMs() + timeoutMs;
    let failures: Map<string, StoreError> | undefined;
    let address = this.#firstAddress(method);
    for (let attempt = 0; ; attempt++) {
      const remainingMs = deadlineMs - runtime.clock.nowMs();
      if (remainingMs <= 0) throw timedOut(service, method, timeoutMs, failures);
      const attemptMs = Math.min(remainingMs, FIRST_ATTEMPT_MS * 2 ** attempt, MAX_ATTEMPT_MS);
      try {
        const result = await connections.send(address, request, attemptMs, options.signal);
        return result as ResultOf<Api, Name>;
      } catch (error) {
        if (isUnknownMethod(error)) throw upgradeNeeded(service, method, error);
        if (!isStoreError(error, 'Unavailable', 'WrongCluster')) throw error;
        failures ??= new Map();
        // The last attempt may be too short for the reply that names the cause.
        const isCutShort = attemptMs === remainingMs && error.details['isUnreachable'] === true;
        if (!isCutShort || !failures.has(address)) failures.set(address, error);
        this.#noteFailure(address, method, error);
      }
      const isUntried = !failures.has(this.#target);
      if (!isUntried) await sleep(runtime, backoffMs(attempt), options.signal);
      address = this.#target;
    }
  }

  #firstAddress(method: string): string {
    const { localAddress } = this.#options.connections;
    const isLocal =
      localAddress !== undefined &&
      !this.#leaderMethods.has(method) &&
      this.#members.includes(localAddress);
    return isLocal ? localAddress : this.#target;
  }

  /** Chooses the next target. A leader that is merely not ready for this call stays the target. */
  #noteFailure(address: string, method: string, error: StoreError): void {
    const { leader, members, isUnreachable } = error.details;
    if (typeof members === 'string' && members !== '') this.learn(members.split(','));
    if (members !== undefined) this.#leaderMethods.add(method);
    const mustMove = members !== undefined || isUnreachable || error.reason === 'WrongCluster';
    if (typeof leader === 'string') {
      this.#target = leader;
    } else if (mustMove && address === this.#target) {
      const sorted = this.#members.toSorted();
      this.#target = sorted.find((member) => member > address) ?? sorted[0] ?? address;
    }
  }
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
