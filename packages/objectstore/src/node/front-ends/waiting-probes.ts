import type { Logger } from 'kontiki';
import { messageOf } from '../../model/errors.js';
import type { NodeOptions } from '../config/options.js';
import { resolveAddresses } from '../config/own-address.js';
import { machinePlatform } from '../platform.js';
import type { Monitoring } from './monitoring.js';

/** The monitoring port of a node that waits for drives: alive, so not restarted, and not ready. */
export class WaitingProbes implements AsyncDisposable {
  readonly #options: NodeOptions;
  readonly #logger: Logger;
  #monitoring: Monitoring | undefined;
  #reason = '';

  constructor(options: NodeOptions, logger: Logger) {
    this.#options = options;
    this.#logger = logger;
  }

  async answer(reason: string): Promise<void> {
    const options = this.#options;
    this.#reason = reason;
    if (options.monitoring === undefined || this.#monitoring !== undefined) return;
    try {
      const { startMonitoring } = await import('./monitoring.js');
      // The address of the last start is stored on the drives, so only the options count.
      const { address } = await resolveAddresses(options, undefined, machinePlatform());
      const checkReady = () => Promise.reject(new Error(this.#reason));
      const probes = { address, registries: () => [], checkReady };
      this.#monitoring = await startMonitoring({ ...options.monitoring, ...probes });
    } catch (error) {
      this.#logger.log('warn', `no probe is answered while the node waits: ${messageOf(error)}`);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#monitoring?.close();
  }
}
