import { create, toBinary } from '@bufbuild/protobuf';
import { messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Timer } from '../../common/runtime.js';
import type { StateMachineServer } from '../../statemachine/types.js';
import { CommandSchema } from './gen/store_pb.js';
import { MAX_STEP_MS } from './lease-clock.js';

/** Short enough that MAX_STEP_MS does not slow the clock. */
const TICK_MS = MAX_STEP_MS / 2;
const TICK = toBinary(
  CommandSchema,
  create(CommandSchema, { command: { case: 'tick', value: true } }),
);

/**
 * Makes the leader append its time while leases exist, so that they expire without other writes.
 */
export class LeaseTicker {
  readonly #server: StateMachineServer;
  readonly #logger: Logger;
  readonly #hasLeases: () => boolean;
  #timer: Timer | undefined;
  #writing = false;

  constructor(server: StateMachineServer, logger: Logger, hasLeases: () => boolean) {
    this.#server = server;
    this.#logger = logger;
    this.#hasLeases = hasLeases;
  }

  /** Ticks immediately, because the lease clock resumes only at a term's first timestamp. */
  start(): void {
    this.stop();
    this.#tick();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #schedule(): void {
    this.#timer = this.#server.runtime.timers.schedule(TICK_MS, () => this.#tick(), true);
  }

  #tick(): void {
    this.#schedule();
    if (this.#writing || !this.#hasLeases()) return;
    this.#writing = true;
    const done = () => {
      this.#writing = false;
    };
    this.#server.write(TICK).then(done, (error) => {
      done();
      // The next leader has its own ticker.
      this.#logger.log('debug', `could not append a lease clock tick: ${messageOf(error)}`);
    });
  }
}
