import { RaftClient } from '../../client/index.js';
import { toError } from '../../common/errors.js';
import { FaultRunner } from '../../testing/sim/fault-runner.js';
import { keyValueWorkload } from '../../testing/sim/key-value-workload.js';
import { REAL_WORLD } from '../../testing/sim/real-world.js';
import { drawScenario } from '../../testing/sim/scenario.js';
import { SimCluster } from '../../testing/sim/sim-cluster.js';
import type { SimProcess } from '../../testing/sim/time/sim-process.js';
import { StoreClient, StoreStateMachine } from '../index.js';
import type { Trial } from './trial.test-support.js';

const US_PER_MS = 1_000;
const FAULTS_MS = 6_000;
const RECOVERY_MS = 120_000;
const CLIENTS = 2;
/** A client crashes within this time, and a new one replaces it. */
const LIFE_MS = 5_000;
/** Each client is paused once, for up to this long, which exceeds its lease TTLs. */
const FREEZE_MS = 3_000;

/** A client on a machine of its own. */
export interface SimulatedClient {
  readonly store: StoreClient;
  readonly process: SimProcess;
}

/** Store servers in virtual time, with the faults drawn from a seed. */
export class SimulatedStore {
  readonly cluster: SimCluster;
  readonly #faults: FaultRunner;
  readonly #random;
  #failure: Error | undefined;
  #clients = 0;

  /** With `isQuiet`, no faults are injected. */
  constructor(seed: number, { isQuiet = false } = {}) {
    const drawn = drawScenario(seed);
    const scenario = {
      ...drawn,
      clients: 0,
      lostPerMille: isQuiet ? 0 : (drawn.lostPerMille ?? 0),
    };
    this.cluster = new SimCluster(scenario, {
      ...keyValueWorkload,
      stateMachine: ({ fileSystem }) => new StoreStateMachine({ fs: fileSystem }),
    });
    this.#faults = new FaultRunner(this.cluster, isQuiet ? [] : scenario.faults);
    this.#random = this.cluster.world.random('store');
  }

  get nowMs(): number {
    return this.cluster.world.loop.nowUs / US_PER_MS;
  }

  client(): SimulatedClient {
    const { world, group } = this.cluster;
    const process = world.startProcess(`user${this.#clients++}`);
    const client = RaftClient.create({
      group,
      transport: world.network.transport(process),
      runtime: process,
    });
    return { store: new StoreClient(client, { runtime: process }), process };
  }

  /** A client that lives as long as the simulation. */
  watcher(): StoreClient {
    return this.client().store;
  }

  /** Ends a client as a crash would. */
  crash({ process }: SimulatedClient): void {
    process.end();
    this.cluster.world.network.processEnded(process, 5 * US_PER_MS);
  }

  /**
   * Runs the simulation until `promise` settles, for at most `withinMs`, and returns its result.
   */
  async settle<T>(what: string, promise: Promise<T>, withinMs = RECOVERY_MS): Promise<T> {
    const { loop } = this.cluster.world;
    const endMs = this.nowMs + withinMs;
    let result: { readonly value: T } | undefined;
    promise.then(
      (value) => {
        result = { value };
      },
      (error) => {
        this.#failure ??= toError(error);
      },
    );
    await loop.run(() => result !== undefined || this.#isOver(endMs));
    if (this.#failure !== undefined) throw this.#failure;
    if (result !== undefined) return result.value;
    throw new Error(`${what}: not after ${withinMs} ms\n${this.cluster.describe()}`);
  }

  /** Runs the trial's clients with faults, then without, and checks the result. */
  async run(trial: Trial): Promise<void> {
    const { loop } = this.cluster.world;
    const endMs = this.nowMs + FAULTS_MS;
    const isOver = () => this.nowMs >= endMs;
    const workers = Array.from({ length: CLIENTS }, () => this.#playOn(trial, isOver));
    await loop.run(() => this.#isOver(endMs));
    if (this.#failure !== undefined) throw this.#failure;
    this.#faults.end();
    await this.settle('all clients come to an end', Promise.all(workers));
    await this.settle('the judgement', trial.judge(this.client().store));
  }

  #isOver(endMs: number): boolean {
    this.#failure = REAL_WORLD.trespass ?? this.#failure;
    return this.#failure !== undefined || this.nowMs >= endMs;
  }

  /** Runs one client after another; all but the last crash at a random time. */
  #playOn(trial: Trial, isOver: () => boolean): Promise<void> {
    const { loop } = this.cluster.world;
    return new Promise((resolve) => {
      const next = (): void => {
        const client = this.client();
        this.#freezeOnce(client);
        const crash = loop.after(
          this.#random.below(LIFE_MS) * US_PER_MS,
          'fault',
          undefined,
          () => {
            if (isOver()) return;
            this.crash(client);
            next();
          },
        );
        trial.play(client.store, isOver).then(
          () => {
            crash.run = undefined;
            resolve();
          },
          (error) => {
            this.#failure ??= toError(error);
          },
        );
      };
      next();
    });
  }

  #freezeOnce({ process }: SimulatedClient): void {
    const { loop } = this.cluster.world;
    const fault = (withinMs: number, run: () => void): void => {
      loop.after(this.#random.below(withinMs) * US_PER_MS, 'fault', undefined, run);
    };
    fault(LIFE_MS, () => {
      if (process.isEnded) return;
      process.freeze();
      fault(FREEZE_MS, () => process.thaw());
    });
  }
}

/** Runs `play` with a simulated store, isolated from the real clock, randomness and files. */
export async function withSimulatedStore(
  seed: number,
  options: { readonly isQuiet?: boolean },
  play: (store: SimulatedStore) => Promise<void>,
): Promise<void> {
  REAL_WORLD.enter();
  try {
    const store = new SimulatedStore(seed, options);
    for (const member of store.cluster.members) member.start();
    await play(store);
  } catch (cause) {
    throw new Error(`seed ${seed} breaks it`, { cause });
  } finally {
    REAL_WORLD.leave();
  }
}
