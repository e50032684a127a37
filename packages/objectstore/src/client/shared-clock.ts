import type { Logger, Runtime } from 'kontiki';
import { messageOf } from '../model/errors.js';
import type { OmClock } from '../rpc/api/om-api.js';
import type { ServiceClient } from '../rpc/control/service.js';

const REFRESH_MS = 10_000;
/** While the machine's clock disagrees. It may be that all clocks have moved. */
const HURRIED_REFRESH_MS = 1000;
const TIMEOUT_MS = 2000;

/**
 * The clock by which a gateway decides whether a signature or a link has expired. It is that of
 * the machine, unless that is off from the time that a majority of the OM's members share.
 */
export class SharedClock {
  readonly #om: ServiceClient<OmClock>;
  readonly #clock: Runtime['clock'];
  readonly #logger: Logger;
  /** The offset is the shared time less the monotonic clock. */
  #shared: { readonly offsetMs: number; readonly toleranceMs: number } | undefined;
  #askedMs = Number.NEGATIVE_INFINITY;

  constructor(om: ServiceClient<OmClock>, clock: Runtime['clock'], logger: Logger) {
    this.#om = om;
    this.#clock = clock;
    this.#logger = logger;
  }

  nowMs(): number {
    return this.#clock.nowMs();
  }

  wallTimeMs(): number {
    const wallMs = this.#clock.wallTimeMs();
    const nowMs = this.#clock.nowMs();
    const sharedMs = this.#shared === undefined ? wallMs : nowMs + this.#shared.offsetMs;
    const agrees = Math.abs(wallMs - sharedMs) <= (this.#shared?.toleranceMs ?? 0);
    if (nowMs - this.#askedMs > (agrees ? REFRESH_MS : HURRIED_REFRESH_MS)) void this.refresh();
    return agrees ? wallMs : Math.floor(sharedMs);
  }

  /** Never rejects: the last shared time goes on, and `status` reports an OM that is silent. */
  async refresh(): Promise<void> {
    this.#askedMs = this.#clock.nowMs();
    try {
      const time = await this.#om.call('getTime', {}, { timeoutMs: TIMEOUT_MS });
      const { timeMs, toleranceMs, isShared, doubt } = time;
      if (isShared) this.#shared = { offsetMs: timeMs - this.#clock.nowMs(), toleranceMs };
      else if (doubt?.kind !== 'noMajority') this.#shared = undefined;
    } catch (error) {
      this.#logger.log('debug', `the OM did not tell its time: ${messageOf(error)}`);
    }
  }
}
