import type { Logger } from 'kontiki';
import { messageOf } from '../model/errors.js';

/** What a node has opened. It is closed in reverse order, and one failure skips nothing. */
export class Resources {
  readonly #closers: (readonly [name: string, close: () => Promise<void>])[] = [];
  readonly #logger: Logger;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  add<Resource extends { close(): Promise<void> }>(name: string, resource: Resource): Resource {
    this.#closers.push([name, () => resource.close()]);
    return resource;
  }

  /** Rejects with the first failure; later ones are logged. */
  async close(): Promise<void> {
    const failures: unknown[] = [];
    for (const [name, close] of this.#closers.splice(0).reverse()) {
      try {
        await close();
      } catch (error) {
        this.#logger.log('error', `closing the ${name} failed: ${messageOf(error)}`, { error });
        failures.push(error);
      }
    }
    if (failures.length > 0) throw failures[0];
  }
}
