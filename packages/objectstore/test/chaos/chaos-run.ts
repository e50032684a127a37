import { setTimeout as sleep } from 'node:timers/promises';
import { SeededRandom } from 'kontiki/testing';
import type { Redundancy } from 'kontiki-objectstore';
import {
  readEverything,
  untilEmpty,
  untilRepaired,
  untilReplicated,
  untilThreadsStay,
  type Waiting,
} from './checks.js';
import { FAULTS, type Fault, type FaultName } from './faults.js';
import { History } from './history.js';
import { BUCKET, WAIT_MS } from './settings.js';
import { NODES, TestBed } from './test-bed.js';
import { Workload } from './workload.js';

export interface ChaosOptions {
  readonly seed: number;
  readonly durationMs: number;
  readonly faults: readonly FaultName[];
  /** Further `NAME=VALUE` settings of the nodes. */
  readonly settings: readonly string[];
  readonly redundancy?: Redundancy | undefined;
  readonly requiresLossyDisk: boolean;
  /** Each node has so many gateway threads, which are killed at random during the faults. */
  readonly threads?: number | undefined;
  /** Gets the faults and the progress, as they happen. */
  onEvent(line: string): void;
  /** Gets slow requests, and what a check is still waiting for. */
  onWaiting(line: string): void;
  /** Gets the nodes' logs. */
  onLog(node: number, line: string): void;
}

const THREAD_KILL_MS = 1500;

/** One run. It ends at its first finding. */
export class ChaosRun {
  readonly #options: ChaosOptions;
  readonly #findings: string[] = [];
  readonly #failed = new AbortController();
  readonly #waiting: Waiting;
  readonly #bed: TestBed;
  readonly #history: History;
  readonly #workload: Workload;

  constructor(options: ChaosOptions) {
    const { seed, redundancy, onEvent } = options;
    const onFinding = (what: string): void => this.#report(what);
    const bed = new TestBed({
      ...options,
      onCrash: onFinding,
      onSkipped: (what, why) => onEvent(`without ${what}: ${why}`),
    });
    const history = new History({
      excuses: (...args) => bed.excuses(...args),
      onFinding,
      onSlow: options.onWaiting,
    });
    this.#options = options;
    this.#waiting = { signal: this.#failed.signal, onWaiting: options.onWaiting };
    this.#bed = bed;
    this.#history = history;
    const isCoded = redundancy !== undefined;
    this.#workload = new Workload({
      history,
      seed,
      isCoded,
      endpoints: () => bed.endpoints,
      onFinding,
    });
  }

  /** Resolves to what went wrong. */
  async run(): Promise<readonly string[]> {
    try {
      await this.#step('the start', WAIT_MS, this.#bed.start());
      this.#workload.start();
      await this.#whileKillingThreads(() => this.#injectFaults());
      await this.#step('the final checks', 5 * WAIT_MS, this.#finish());
    } catch (error) {
      if (!this.#failed.signal.aborted) this.#report(`${error}`);
    }
    const verdict = this.#history.check();
    const { answered, excused, slowestMs } = this.#history.counts;
    this.#options.onEvent(
      `${answered} requests answered, the slowest with a majority up in ${slowestMs} ` +
        `ms; ${excused} failed as allowed; ${this.#workload.races} races; history: ${verdict}`,
    );
    return [...this.#findings];
  }

  async close(): Promise<void> {
    void this.#workload.stop();
    await this.#bed.close();
  }

  #report(finding: string): void {
    this.#findings.push(finding);
    this.#failed.abort();
  }

  /** Waits for a step, unless it takes too long or something else fails. */
  #step<Result>(what: string, timeoutMs: number, step: Promise<Result>): Promise<Result> {
    const { signal } = this.#failed;
    return new Promise((resolve, reject) => {
      const stop = (): void => reject(new Error(`${what} did not end within ${timeoutMs} ms`));
      const timer = setTimeout(stop, timeoutMs).unref();
      if (signal.aborted) stop();
      signal.addEventListener('abort', stop);
      step.then(resolve, reject).finally(() => {
        clearTimeout(timer);
        signal.removeEventListener('abort', stop);
      });
    });
  }

  async #whileKillingThreads(action: () => Promise<void>): Promise<void> {
    const { seed, threads, onEvent } = this.#options;
    if (threads === undefined) return await action();
    const bed = this.#bed;
    const random = new SeededRandom(seed + 1);
    const timer = setInterval(() => bed.killThread(random.below(NODES.length)), THREAD_KILL_MS);
    await action().finally(() => clearInterval(timer));
    await untilThreadsStay(bed, this.#waiting);
    onEvent(`${bed.threadKills.count} gateway threads were killed`);
    if (bed.threadKills.count === 0) this.#report('no gateway thread was there to be killed');
  }

  /** Each fault comes once before any comes again. The seed decides the order and the victims. */
  async #injectFaults(): Promise<void> {
    const { seed, durationMs, faults, redundancy, onEvent } = this.#options;
    const [bed, history, workload] = [this.#bed, this.#history, this.#workload];
    const { signal } = this.#failed;
    const order = new SeededRandom(seed);
    const endMs = performance.now() + durationMs;
    const round: FaultName[] = [];
    let [wasDamaged, isDamaged] = [false, false];
    do {
      await sleep(order.between(1000, 3000), undefined, { signal });
      if (round.length === 0) round.push(...order.shuffle(faults));
      const name = round.pop() as FaultName;
      const fault: Fault = FAULTS[name];
      // A code with one parity piece does not survive an outage on top of damage.
      if (isDamaged && redundancy?.endsWith('-1')) await untilRepaired(bed, this.#waiting);
      isDamaged = fault.isDestructive === true;
      if (fault.isDestructive) {
        await (wasDamaged ? untilRepaired : untilReplicated)(bed, this.#waiting);
        wasDamaged = true;
      }
      const node = order.below(NODES.length);
      const random = new SeededRandom(order.nextUint32());
      const note = (text: string): void => onEvent(`  ${text}`);
      onEvent(name === 'power-failure' ? name : `${name}: node ${node + 1}`);
      const context = { bed, history, workload, random, node, note };
      await this.#step(`the fault ${name}`, 2 * WAIT_MS, fault.inject(context));
    } while (performance.now() < endMs);
  }

  async #finish(): Promise<void> {
    const { onEvent } = this.#options;
    await this.#workload.stop();
    onEvent('the faults and the load have ended');
    const { blocks, containers } = await untilRepaired(this.#bed, this.#waiting);
    onEvent(`fsck: ${blocks} blocks in ${containers} containers have their full redundancy`);
    const keys = await readEverything(this.#bed, this.#history);
    onEvent(`${keys.length} objects were read back`);
    await Promise.all(keys.map((key) => this.#bed.store.delete(BUCKET, key)));
    await untilEmpty(this.#bed, this.#waiting);
    onEvent('all were deleted: nothing is pending, and the disks are empty');
  }
}
