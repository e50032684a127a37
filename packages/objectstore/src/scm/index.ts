/** The storage container manager (SCM): datanodes, pipelines, containers and block deletion. */

import type { Instruments, MetricRegistry, RaftServer, TlsOptions } from 'kontiki';
import { backoffMs, sleep } from '../common/time.js';
import { findMethod, unknownMethod } from '../db/executor.js';
import type { Leadership } from '../db/group-leader.js';
import { ReplicatedService, type ServiceContext } from '../db/replicated-service.js';
import { isStoreError } from '../model/errors.js';
import type { Redundancy } from '../model/redundancy.js';
import type { ScmApi } from '../rpc/api/scm-api.js';
import type { ControlRequest } from '../rpc/control/control-protocol.js';
import type { ServiceRole } from '../rpc/role.js';
import { PARSERS } from './arguments.js';
import { Manager, type ManagerOptions } from './manager.js';
import { SCM_GAUGES, SCM_METRICS } from './metrics.js';
import { resolveSettings, type ScmSettings } from './settings.js';
import { Journal } from './state/journal.js';
import {
  CLUSTER,
  loadContainers,
  loadRows,
  SCM_DEFINITION,
  type ScmLog,
  type Update,
} from './state/rows.js';

export { DEFAULT_SCM_SETTINGS, type ScmSettings } from './settings.js';
export { prepareRestoredScm, provenancesIn } from './state/restored.js';
export { SCM_DEFINITION } from './state/rows.js';

export type ScmContext = ServiceContext & { readonly settings?: Partial<ScmSettings> | undefined };

interface Leader {
  readonly manager: Manager;
  readonly journal: Journal;
  readonly signal: AbortSignal;
}

/** Starts this node's member of the SCM. */
export async function startScm(context: ScmContext): Promise<ServiceRole> {
  const scm = new Scm(context);
  try {
    await scm.start();
  } catch (error) {
    await scm.close();
    throw error;
  }
  return scm;
}

class Scm implements ServiceRole {
  readonly #context: ServiceContext;
  readonly #settings: ScmSettings;
  readonly #service: ReplicatedService<ScmLog, object>;
  readonly #registry: MetricRegistry;
  readonly #counters: Instruments<typeof SCM_METRICS.metrics>;
  #leader: Leader | undefined;
  /** It counts while the database is being replaced. */
  #policy: Redundancy | undefined;
  /** Settles when the latest leadership has loaded its state. */
  #loading: Promise<unknown> | undefined;

  constructor(context: ScmContext) {
    this.#context = context;
    this.#settings = resolveSettings(context.settings);
    this.#service = new ReplicatedService(SCM_DEFINITION, context, (term) => this.#lead(term));
    this.#registry = this.raft.metrics.acquireSet(SCM_METRICS, context.node.id);
    this.#registry.observe(SCM_GAUGES, () => this.#current()?.manager.cluster);
    this.#counters = this.#registry.instruments(SCM_METRICS);
  }

  get raft(): RaftServer {
    return this.#service.raft;
  }

  get policy(): Redundancy | undefined {
    this.#policy = this.#service.databaseIfOpen?.get(CLUSTER, '')?.policy ?? this.#policy;
    return this.#policy;
  }

  start(): Promise<void> {
    return this.#service.start();
  }

  readonly handle = async (request: ControlRequest): Promise<unknown> => {
    const { method } = request;
    if (this.#service.isCommand(method)) throw unknownMethod('scm', method);
    const parse = findMethod<(args: unknown) => never>(PARSERS, method);
    if (parse === undefined) return await this.#service.handle(request);
    if (this.#current() === undefined) await this.#loading;
    const leader = this.#current();
    if (leader === undefined) throw this.#service.notLeader();
    const args = parse(request.args);
    return await this.#run(leader, () => leader.manager[method as keyof ScmApi](args));
  };

  updateTls(tls: TlsOptions): void {
    this.raft.updateTls({ default: tls });
  }

  async close(): Promise<void> {
    await this.#service.close();
    this.raft.metrics.release(this.#registry.info);
  }

  #current(): Leader | undefined {
    return this.#leader?.signal.aborted === false ? this.#leader : undefined;
  }

  /** A result may rest on any change so far, so it waits until all are committed. */
  async #run<Result>(leader: Leader, decide: () => Result): Promise<Result> {
    try {
      const result = decide();
      return result instanceof Promise ? await result : result;
    } finally {
      await leader.journal.commit(leader.manager.cluster.takeChanges()).catch(() => {
        // The next tick meets the same failure, and reports it unless the leadership has ended.
        throw this.#service.notLeader();
      });
    }
  }

  async #lead(leadership: Leadership): Promise<void> {
    const loading = this.#load(leadership);
    this.#loading = Promise.allSettled([loading]);
    const leader = await loading;
    const { manager, journal, signal } = leader;
    try {
      while (!signal.aborted) {
        const delayMs = manager.tick();
        await journal.commit(manager.cluster.takeChanges());
        await sleep(this.#context.runtime, delayMs, signal);
      }
    } finally {
      if (this.#leader === leader) this.#leader = undefined;
    }
  }

  async #load({ term, signal }: Leadership): Promise<Leader> {
    const { runtime, logger } = this.#context;
    // From here on the log refuses the changes of earlier leaderships.
    await this.#write({ term, changes: [] }, signal);
    const options: ManagerOptions = {
      term,
      settings: this.#settings,
      random: runtime.random,
      idRandom: runtime.idRandom,
      logger,
      nowMs: () => runtime.clock.nowMs(),
      wallTimeMs: () => runtime.clock.wallTimeMs(),
      database: () => this.#service.database,
      count: (event, amount) => this.#counters[event].increment(amount),
    };
    const manager = await this.#service.database.read(async (reader) => {
      const loading = new Manager(await loadRows(reader), options);
      await loadContainers(reader, (page) => {
        signal.throwIfAborted();
        loading.load(page);
      });
      return loading;
    });
    signal.throwIfAborted();
    const journal = new Journal((changes) => this.#write({ term, changes }, signal));
    this.#leader = { manager, journal, signal };
    return this.#leader;
  }

  /** Writing the same rows twice does no harm, since no other update comes between. */
  async #write(update: Update, signal: AbortSignal): Promise<void> {
    for (let attempt = 0; ; attempt++) {
      signal.throwIfAborted();
      try {
        await this.#service.call('update', update);
        return;
      } catch (error) {
        if (!isStoreError(error, 'Unavailable')) throw error;
      }
      await sleep(this.#context.runtime, backoffMs(attempt), signal);
    }
  }
}
