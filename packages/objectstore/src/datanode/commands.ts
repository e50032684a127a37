import { setMaxListeners } from 'node:events';
import { NotLeaderException } from 'kontiki';
import { Semaphore } from 'kontiki/internal';
import { logEvent } from '../common/log-events.js';
import { sleep } from '../common/time.js';
import { messageOf, StoreError } from '../model/errors.js';
import type { Holding } from '../rpc/api/coding-api.js';
import type { DatanodeCommand, Heartbeat } from '../rpc/api/heartbeat-api.js';
import type { ShardWrites } from './coding/shard-writes.js';
import type { RebuildDependencies } from './rebuild/block-sources.js';
import { Rebuild } from './rebuild/rebuild.js';
import type { RebuildOrder } from './rebuild/terms.js';
import { compareWithSurvivors, judge, type Proof } from './repair/trimming.js';
import type { Cleanup } from './storage/cleanup.js';
import type { Container } from './storage/container.js';
import { deleteBlocks } from './storage/deletion.js';
import type { Pipelines } from './write/pipelines.js';

export interface CommandsDependencies extends RebuildDependencies {
  readonly shardWrites: Pick<ShardWrites, 'open' | 'close'>;
  readonly pipelines: Pipelines;
  readonly cleanup: Pick<Cleanup, 'resweep'>;
  onNews(): void;
}

type CommandOf<Kind> = Extract<DatanodeCommand, { kind: Kind }>;

type Trim = CommandOf<'deleteContainer' | 'retireContainer'>;

/** The pause before an excess replica is compared again after a failure. */
const TRIM_RETRY_MS = 2000;

function subjectOf(command: DatanodeCommand): string {
  if (command.kind === 'createPipeline') return command.pipeline.id;
  return command.kind === 'closePipeline' ? command.pipelineId : `${command.containerId}`;
}

/** Executes the commands of the SCM in the background. */
export class Commands {
  /** The heartbeat takes them out. */
  readonly failedRepairs = new Map<number, string>();
  readonly #deps: CommandsDependencies;
  readonly #running = new Set<string>();
  readonly #repairs = new Map<number, { repair: Rebuild; controller: AbortController }>();
  readonly #repairPermits: Semaphore;
  /** Excess replicas are compared one at a time, beside the copies that repair. */
  readonly #comparisons = new Semaphore(1);
  readonly #proofs = new WeakMap<Container, Proof>();

  constructor(dependencies: CommandsDependencies) {
    this.#deps = dependencies;
    this.#repairPermits = new Semaphore(dependencies.environment.settings.maxSyncs);
  }

  get repairs(): Heartbeat['syncs'] {
    return [...this.#repairs].map(([containerId, { repair }]) => ({
      containerId,
      copiedBytes: repair.copiedBytes,
    }));
  }

  /** A command is dropped while its like is running: the SCM repeats it if it is still needed. */
  execute(command: DatanodeCommand): void {
    const name = `${command.kind} ${subjectOf(command)}`;
    if (this.#running.has(name)) return;
    this.#running.add(name);
    const done = this.#run(command).finally(() => this.#running.delete(name));
    this.#deps.environment.tasks.add(`execute ${name}`, done);
  }

  stop(): void {
    for (const { controller } of this.#repairs.values()) {
      controller.abort(this.#deps.environment.signal.reason);
    }
  }

  async #run(command: DatanodeCommand): Promise<void> {
    const { pipelines, shardWrites } = this.#deps;
    switch (command.kind) {
      case 'createPipeline':
        return pipelines.create(command.pipeline);
      case 'closePipeline':
        return pipelines.close(command.pipelineId, command.containerIds);
      case 'closeContainer':
        return pipelines.closeContainer(command.pipelineId, command.containerId).catch((error) => {
          // The next leader gets the command too.
          if (!(error instanceof NotLeaderException)) throw error;
        });
      case 'finalizeContainer':
        return this.#with(command.containerId, async (container) => {
          if (container.row.state !== 'sealed' || !container.isReplica) return;
          if (container.hasLostLog) await container.distrustRows();
          container.close();
        });
      case 'openShard':
        return shardWrites.open(command.containerId, command.origin, command.shard);
      case 'closeShard':
        return this.#with(command.containerId, (container) => shardWrites.close(container));
      case 'retireContainer':
        return this.#trim(command, command.kept);
      case 'buildContainer':
      case 'syncContainer':
        return this.#repair(command);
      case 'deleteBlocks':
        return this.#deleteBlocks(command);
      case 'deleteContainer': {
        const survivors = command.keptOn?.map((node) => ({ node }));
        return survivors ? this.#trim(command, survivors) : this.#deleteContainer(command);
      }
      case 'writeOffContainer':
        return this.#writeOff(command);
      default: {
        const { kind } = command satisfies never as DatanodeCommand;
        throw new StoreError('NotSupported', `the command ${kind} is unknown: upgrade this node`);
      }
    }
  }

  async #with(id: number, task: (container: Container) => Promise<void>): Promise<void> {
    const { containers, environment } = this.#deps;
    const container = containers.get(id);
    await container?.exclusive(async () => {
      environment.signal.throwIfAborted();
      if (containers.get(id) === container) await task(container);
    });
  }

  #deleteBlocks({ containerId, pipelineId, deletions }: CommandOf<'deleteBlocks'>): Promise<void> {
    const { environment, containers, pipelines, cleanup } = this.#deps;
    if (pipelineId !== undefined && pipelines.isRunning(pipelineId)) {
      containers.ofPipeline(containerId, pipelineId);
    }
    return this.#with(containerId, async (container) => {
      // A container whose directory could not be made has no file to remove.
      await Promise.allSettled([container.ready]);
      await deleteBlocks(environment, container, deletions).catch((error) => {
        cleanup.resweep(container);
        throw error;
      });
    });
  }

  /**
   * The deletion waits for the command to come again after the comparison. The SCM may have chosen
   * other survivors meanwhile, and two nodes must never delete on the strength of each other.
   */
  async #trim(command: Trim, survivors: readonly Holding[]): Promise<void> {
    const container = this.#deps.containers.get(command.containerId);
    const uncovered = container && this.#proofs.get(container)?.uncovered;
    await container?.withBlocks(uncovered ?? [], () => this.#trimLoaded(command, survivors));
  }

  async #trimLoaded(command: Trim, survivors: readonly Holding[]): Promise<void> {
    const { containers, environment, nodeId } = this.#deps;
    const { runtime, signal } = environment;
    const container = containers.get(command.containerId);
    if (container?.isReplica !== true || container.row.state === 'open') return;
    if (container.isForeignTo(command.origin) || this.#repairs.has(container.id)) return;
    const ownerId = container.row.shard?.ownerId ?? container.id;
    const isItself = ({ node, shardId = ownerId }: Holding): boolean =>
      node.id === nodeId && shardId === container.id;
    if (survivors.length === 0 || survivors.some(isItself)) {
      throw new StoreError('Internal', 'an excess replica needs other replicas that stay');
    }
    const nowMs = runtime.clock.nowMs();
    const step = judge(this.#proofs.get(container), container, { survivors, nowMs });
    // The SCM has the survivors fetch what they lack.
    if (step === 'wait' || (step === 'merge' && command.kind === 'retireContainer')) return;
    this.#proofs.delete(container);
    if (step === 'delete') {
      // The survivors may lack an acknowledged block that only this replica's files have.
      const mayLack = command.kind === 'retireContainer' || command.isForced;
      if (mayLack && container.hasLostLog) await container.distrustRows();
      return await this.#deleteContainer(command);
    }
    try {
      if (step === 'merge') {
        const sources = survivors.map(({ node }) => node);
        return await this.#repair({ ...command, kind: 'syncContainer', sources });
      }
      const compare = () => compareWithSurvivors(this.#deps, container, survivors);
      this.#proofs.set(container, await this.#comparisons.run(compare));
      this.#deps.onNews();
    } catch (error) {
      await sleep(runtime, TRIM_RETRY_MS, signal);
      throw error;
    }
  }

  #deleteContainer({ containerId, origin }: Trim): Promise<void> {
    this.#repairs.get(containerId)?.controller.abort(new StoreError('Closed', 'it was deleted'));
    return this.#with(containerId, async (container) => {
      if (container.row.state === 'deleted' || container.isForeignTo(origin)) return;
      container.delete();
      for (const block of container.openBlocks.values()) block.forget();
      await this.#deps.containers.purge(container);
    });
  }

  #writeOff({ containerId, origin }: CommandOf<'writeOffContainer'>): Promise<void> {
    return this.#with(containerId, async (container) => {
      if (!container.isAbsent || container.isForeignTo(origin)) return;
      container.writeOff();
      const text = `the missing replica of container ${containerId} is unneeded, and written off`;
      this.#deps.environment.logger.log('info', text);
    });
  }

  async #repair(order: RebuildOrder): Promise<void> {
    const { containerId } = order;
    if (this.#repairs.has(containerId)) return;
    const { environment, containers, cleanup, onNews } = this.#deps;
    const controller = new AbortController();
    setMaxListeners(0, controller.signal);
    const repair = new Rebuild(this.#deps, order, controller.signal);
    this.#repairs.set(containerId, { repair, controller });
    try {
      const task = environment.scheduler.task('rebuild');
      await task.run(1, () => this.#repairPermits.run(() => repair.run()));
      const text = `container ${containerId} is in sync, after copying ${repair.copiedBytes} bytes`;
      environment.logger.log('info', text, logEvent({ code: 'container-repaired' }));
      onNews();
    } catch (error) {
      this.failedRepairs.set(containerId, messageOf(error));
      throw error;
    } finally {
      this.#repairs.delete(containerId);
      const container = containers.get(containerId);
      if (container !== undefined) {
        this.#proofs.delete(container);
        cleanup.resweep(container);
      }
    }
  }
}
