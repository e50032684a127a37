/** For the tests of requests whose clients leave while the OM or the SCM has no leader. */
import { nodeRuntime } from 'kontiki';
import { StoreError } from '../../model/errors.js';
import type { OmClient } from '../api/om-api.js';
import type { ControlRequest } from './control-protocol.js';
import { LeaderClient } from './leader-client.js';

export const noLeader = (): StoreError => new StoreError('Unavailable', 'there is no leader');

/** A client that retries as in a cluster. `attempt` decides whether a call reaches `om`. */
export function retrying(
  om: OmClient,
  attempt: (request: ControlRequest, pass: () => Promise<unknown>) => Promise<unknown>,
): OmClient {
  const send = (_address: string, request: ControlRequest) => {
    const { method, args, requestId } = request;
    return attempt(request, () => om.call(method as 'lookup', args as never, { requestId }));
  };
  return new LeaderClient({
    service: 'om',
    clusterId: 'cluster',
    members: ['127.0.0.1:1'],
    connections: { send, localAddress: undefined },
    runtime: nodeRuntime(),
  });
}

/** Fails every attempt of the first call of a method, until `end`. Other calls pass. */
export class Stall {
  readonly #method: string;
  #args: unknown;
  #hasEnded = false;

  constructor(method: string) {
    this.#method = method;
  }

  get hasBegun(): boolean {
    return this.#args !== undefined;
  }

  attempt({ method, args }: ControlRequest, pass: () => Promise<unknown>): Promise<unknown> {
    if (method === this.#method) this.#args ??= args;
    return args === this.#args && !this.#hasEnded ? Promise.reject(noLeader()) : pass();
  }

  end(): void {
    this.#hasEnded = true;
  }
}
