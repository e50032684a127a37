/** Decides which gateway threads give up connections. */
import { type Load, SATURATED, UNEVEN } from 'kontiki/internal';

/** How many connections a thread closes after their next response, so that they move to others. */
export function connectionsToShed(own: Load, all: readonly Load[]): number {
  const mean = all.reduce((sum, { busy }) => sum + busy, 0) / all.length;
  if (own.busy < SATURATED / 2 || own.busy < UNEVEN * mean) return 0;
  // Idle connections are no load, and each of the others has had a request.
  const active = Math.min(own.connections, own.requests);
  return Math.floor((active * (own.busy - mean)) / own.busy);
}
