import type { MetricRegistry } from 'kontiki';
import type { Semaphore } from 'kontiki/internal';
import type { SharedCount, Tally } from './tally.js';
import { RequestMeter, type RequestRecord, S3_METRICS } from './telemetry.js';

interface Team {
  readonly tally: Tally;
  onServed?(record: RequestRecord): void;
  threads?(): number;
}

/** Measures one gateway. On the main thread, its metrics are the sums over all threads. */
export class GatewayMeter {
  readonly #registry: MetricRegistry;
  readonly #meter: RequestMeter;
  readonly #team: Team;
  readonly #permits: Pick<Semaphore, 'used'>;
  /** Each gateway's `permits`, as of its last check. */
  readonly #allPermits: SharedCount;
  #inFlight = 0;
  #served = 0;

  constructor(registry: MetricRegistry, team: Team, permits: Pick<Semaphore, 'used'>) {
    const { tally } = team;
    this.#registry = registry;
    this.#meter = new RequestMeter(registry);
    this.#team = team;
    this.#permits = permits;
    this.#allPermits = tally.count('requests');
    registry.gauge('threads', () => team.threads?.() ?? 0);
    registry.gauge('connections', () => tally.count('connections').used);
    registry.gauge('activeTransfers', () => Math.ceil(tally.count('transfers').used));
    registry.gauge('activeRequests', () => {
      this.#allPermits.set(permits.used);
      return this.#allPermits.used;
    });
  }

  begin(): void {
    this.#inFlight++;
  }

  /** Ends a request of this gateway. */
  record(record: RequestRecord): void {
    this.#inFlight--;
    this.#served++;
    if (this.#team.onServed === undefined) this.count(record);
    else this.#team.onServed(record);
  }

  count(record: RequestRecord): void {
    this.#meter.record(record);
  }

  countFailedThread(): void {
    this.#registry.instruments(S3_METRICS).failedThreads.increment();
  }

  /** Those that it serves now, and those that it has served since the last call. */
  takeRequests(): number {
    const requests = this.#inFlight + this.#served;
    this.#served = 0;
    this.#allPermits.set(this.#permits.used);
    return requests;
  }
}
