/**
 * A client that has timed out may repeat its write elsewhere, and then make another change. The
 * write that it has abandoned must not undo that change when the leader is back (spec: O-38d).
 */
import { StoreError } from '../../model/errors.js';
import type { ServiceClient } from './service.js';

/** The client of a front end that waits for a reply. */
export interface Requester {
  /** True once the client has disconnected, or has cancelled its request. */
  readonly isGone: boolean;
}

/**
 * The same service, but no attempt begins once the requester has left. An attempt that is under way
 * is awaited, so that the logs have its true result.
 */
export function onBehalfOf<Api>(
  requester: Requester,
  service: ServiceClient<Api>,
): ServiceClient<Api> {
  return {
    call(method, args, options) {
      if (requester.isGone) {
        return Promise.reject(
          new StoreError('Unavailable', `the client has left before ${method}`),
        );
      }
      const argsOfRetry = () => (requester.isGone ? undefined : args);
      return service.call(method, args, options ? { ...options, argsOfRetry } : { argsOfRetry });
    },
  };
}
