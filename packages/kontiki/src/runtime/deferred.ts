import { InvalidArgumentError } from '../common/errors.js';

// npm only warns of an older Node. Without this check, a server would fail after its start.
if (typeof Promise.withResolvers !== 'function') {
  const found = `Kontiki needs Node 26 or newer, and this is ${process.version}`;
  throw new InvalidArgumentError(`${found}: install a newer Node`);
}

/**
 * A promise with its resolve and reject functions. A rejection that nobody awaits is not reported
 * as unhandled.
 */
export interface Deferred<T> {
  readonly promise: Promise<T>;
  resolve(value: T): void;
  reject(error: unknown): void;
}

export function createDeferred<T = void>(): Deferred<T> {
  const deferred = Promise.withResolvers<T>();
  deferred.promise.catch(() => undefined);
  return deferred;
}
