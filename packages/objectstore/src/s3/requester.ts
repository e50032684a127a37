/**
 * A client that has timed out may repeat its write elsewhere, and then change the key again. The
 * write that it has abandoned must not undo that change when the OM is back (S3-64a).
 */
import type { ServiceClient } from '../rpc/control/service.js';
import { clientGone, type Exchange } from './http/exchange.js';

/** The S3 client that waits for a reply. */
export type Requester = Pick<Exchange, 'isGone'>;

/**
 * The same service, but no attempt begins once the requester has disconnected. An attempt that is
 * under way is awaited, so that the logs have its true result.
 */
export function onBehalfOf<Api>(
  requester: Requester,
  service: ServiceClient<Api>,
): ServiceClient<Api> {
  return {
    call(method, args, options) {
      if (requester.isGone) return Promise.reject(clientGone());
      const argsOfRetry = () => (requester.isGone ? undefined : args);
      return service.call(method, args, options ? { ...options, argsOfRetry } : { argsOfRetry });
    },
  };
}
