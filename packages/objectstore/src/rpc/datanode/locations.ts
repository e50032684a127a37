import type { Logger, Runtime } from 'kontiki';
import { unlessAborted } from 'kontiki/internal';
import type { ContainerLocation } from '../../model/blocks.js';
import { messageOf } from '../../model/errors.js';
import type { ScmClient } from '../api/scm-api.js';

const MAX_CONTAINERS = 10_000;
const FRESH_MS = 10_000;

/**
 * Caches where containers are. An old entry is used while it is refreshed, so that reads go on
 * while the SCM has no leader.
 */
export class Locations {
  readonly #deps: { scm: ScmClient; runtime: Runtime; logger: Logger };
  readonly #cache = new Map<number, { location: ContainerLocation; atMs: number }>();
  readonly #fetches = new Map<number, Promise<ContainerLocation>>();

  constructor(deps: { scm: ScmClient; runtime: Runtime; logger: Logger }) {
    this.#deps = deps;
  }

  get(containerId: number, signal?: AbortSignal): ContainerLocation | Promise<ContainerLocation> {
    const cached = this.#cache.get(containerId);
    if (cached === undefined) return this.fetch(containerId, signal);
    if (this.#deps.runtime.clock.nowMs() - cached.atMs > FRESH_MS) this.refresh(containerId);
    return cached.location;
  }

  /** Asks the SCM again, in the background. */
  refresh(containerId: number): void {
    if (this.#fetches.has(containerId)) return;
    this.fetch(containerId).catch((error) => {
      this.#deps.logger.log('debug', `container ${containerId} not located: ${messageOf(error)}`);
    });
  }

  /** Asks the SCM again. Callers share that call, so `signal` ends only this caller's wait. */
  fetch(containerId: number, signal?: AbortSignal): Promise<ContainerLocation> {
    let fetch = this.#fetches.get(containerId);
    if (fetch === undefined) {
      fetch = this.#ask(containerId).finally(() => this.#fetches.delete(containerId));
      this.#fetches.set(containerId, fetch);
    }
    return unlessAborted(fetch, signal);
  }

  async #ask(containerId: number): Promise<ContainerLocation> {
    const { scm, runtime } = this.#deps;
    const { locations } = await scm.call('locateContainers', { containerIds: [containerId] });
    const location = locations[0] ?? { containerId, replicas: [] };
    this.#cache.delete(containerId);
    this.#cache.set(containerId, { location, atMs: runtime.clock.nowMs() });
    const [oldest = 0] = this.#cache.keys();
    if (this.#cache.size > MAX_CONTAINERS) this.#cache.delete(oldest);
    return location;
  }
}
