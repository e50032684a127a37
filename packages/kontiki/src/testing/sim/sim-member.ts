import { type Logger, NULL_LOGGER } from '../../common/logger.js';
import type { RaftOptions } from '../../config/registry.js';
import type { RaftGroup } from '../../protocol/group.js';
import type { RaftPeer } from '../../protocol/peer.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import type { Division } from '../../server/division/division.js';
import { RaftServer } from '../../server/raft-server.js';
import type { StateMachine } from '../../statemachine/types.js';
import { STREAM_OPTIONS, takeDataStreams } from './data-streams.js';
import { type DiskSpeed, SimDisk } from './disk/sim-disk.js';
import { disturb, type MachineFaults } from './faulty-machine.js';
import { fetchSnapshots } from './fetched-snapshots.js';
import type { SimWorld } from './sim-world.js';
import { keepStateMachineData } from './state-machine-data.js';
import type { SimProcess } from './time/sim-process.js';
import type { SimMachineContext } from './workload.js';

/** What the servers of a simulation have in common. */
export interface MemberOptions {
  readonly group: RaftGroup;
  /** The machine that the server runs on. Default: the server's id. */
  readonly host?: string;
  readonly options: RaftOptions;
  readonly diskSpeed: DiskSpeed;
  readonly hasDataBesideLog: boolean;
  /** The servers that state machines fetch snapshots from; undefined if leaders send them. */
  readonly sources: (() => readonly SimMember[]) | undefined;
  readonly logger?: Logger;
  stateMachine(context: SimMachineContext): StateMachine;
}

/**
 * A server writes the real process id and host name into its lock file. Their length would affect
 * how a power failure tears that write, and so the rest of the run.
 */
function withFixedLockOwner(fileSystem: VirtualFileSystem): VirtualFileSystem {
  const tryLock = fileSystem.tryLock.bind(fileSystem);
  fileSystem.tryLock = (path) => tryLock(path, '1@simulated');
  return fileSystem;
}

/** A simulated server across all its restarts. Each run of its process is one incarnation. */
export class SimMember {
  readonly peer: RaftPeer;
  /** @internal */
  readonly disk: SimDisk;
  /** @internal */
  readonly machine: MachineFaults = { slowMs: 0, isToFail: false, hasFailed: false };
  /** @internal */
  process: SimProcess | undefined;
  server: RaftServer | undefined;
  /** Why the last start failed. */
  startFailure: unknown;
  /** Whether the server and its disk are permanently lost. */
  isLost = false;
  /** Whether the disk has suffered bit rot. */
  isRotten = false;
  /** Whether an operator has paused the server's elections. */
  isHeldBack = false;
  /** Called when the server's process has ended. */
  onEnded: () => void = () => undefined;
  /** Called with the state machine of each incarnation, before it is used. */
  onMachine: (machine: StateMachine) => void = () => undefined;
  #isWanted = false;
  /** Whether the server is running, and not closing gracefully or after a failed start. */
  #isServing = false;
  readonly #world: SimWorld;
  readonly #options: MemberOptions;

  /** @internal */
  constructor(world: SimWorld, peer: RaftPeer, options: MemberOptions) {
    this.#world = world;
    this.peer = peer;
    this.#options = options;
    this.disk = new SimDisk(world.loop, world.random('disk'), options.diskSpeed);
  }

  get id(): string {
    return this.peer.id;
  }

  get host(): string {
    return this.#options.host ?? this.id;
  }

  get isUp(): boolean {
    return this.process !== undefined;
  }

  /** Undefined while the server is down, or when it does not host the group. */
  get division(): Division | undefined {
    return this.server?.findDivision(this.#options.group.groupId);
  }

  /** Starts the server from its disk. `group` gives the initial peers. */
  start(group = this.#options.group): void {
    if (this.isLost) return;
    this.#isWanted = true;
    if (this.process !== undefined) return;
    const { options, logger = NULL_LOGGER } = this.#options;
    const process = this.#world.startProcess(this.host);
    const fileSystem = withFixedLockOwner(this.disk.mount(process));
    this.process = process;
    this.startFailure = undefined;
    this.disk.hasFailed = false;
    this.machine.hasFailed = false;
    const server = RaftServer.create({
      id: this.id,
      group,
      stateMachineRegistry: ({ uuid }) => {
        const machine = disturb(this.#makeMachine(fileSystem, process), this.machine, process);
        if (uuid === group.groupId.uuid) this.onMachine(machine);
        return machine;
      },
      transport: this.#world.network.transport(process, logger),
      runtime: process,
      fileSystem,
      logger,
      options: {
        'raft.grpc.server.host': this.host,
        'raft.grpc.server.port': 1,
        'raft.server.storage.dir': [`/${this.id}`],
        'raft.server.log.appender.install.snapshot.enabled': this.#options.sources === undefined,
        ...(this.peer.dataStreamAddress !== '' && STREAM_OPTIONS),
        ...options,
      },
    });
    this.server = server;
    server.start().then(
      () => {
        this.#isServing = this.server === server && this.#isWanted;
      },
      (error) => {
        if (this.server === server) this.startFailure = error;
      },
    );
  }

  #makeMachine(fileSystem: VirtualFileSystem, runtime: SimProcess): StateMachine {
    const { stateMachine, hasDataBesideLog, sources } = this.#options;
    const machine = stateMachine({ fileSystem, runtime });
    if (sources !== undefined) fetchSnapshots(machine, this.id, fileSystem, sources);
    const onViolation = (violation: Error): void => {
      // Thrown by the state machine, it would only close the group on this server.
      this.#world.loop.after(0, 'turn', undefined, () => {
        throw violation;
      });
    };
    if (hasDataBesideLog) keepStateMachineData(machine, fileSystem, onViolation);
    if (this.peer.dataStreamAddress === '') return machine;
    takeDataStreams(machine, fileSystem, this.disk, onViolation);
    return machine;
  }

  /** Kills the process. Written data stays in the operating system's page cache. */
  kill(): void {
    this.#isWanted = false;
    this.#end(5_000);
  }

  /** Simulates a power failure, which loses data that was not fsynced. */
  losePower(): void {
    this.#isWanted = false;
    this.#end(2_000_000);
    this.disk.losePower();
  }

  /** Destroys the machine permanently. */
  lose(): void {
    this.losePower();
    this.disk.wipe();
    this.isLost = true;
  }

  /** Closes the server gracefully, without ending its process. */
  async close(): Promise<void> {
    this.#isWanted = false;
    this.#isServing = false;
    await this.server?.close();
  }

  /**
   * Closes the server gracefully and ends its process. A start requested meanwhile runs afterwards.
   */
  stopLater(): void {
    const { process } = this;
    void this.close().then(() => {
      if (process === undefined || this.process !== process) return;
      this.#end(5_000);
      if (this.#isWanted) this.start();
    });
  }

  /** Whether the division has closed or failed to start, so the server needs a restart. */
  get isBroken(): boolean {
    if (!this.#isWanted) return false;
    return this.startFailure !== undefined || this.division?.lifeCycleState === 'CLOSED';
  }

  /** The error that closed the division or failed its start, if any. */
  get endedBy(): unknown {
    return this.startFailure ?? this.division?.failure;
  }

  /** Whether this incarnation got a fault that may close its division. */
  get hadFault(): boolean {
    return this.disk.hasFailed || this.machine.hasFailed;
  }

  /** Whether the server closed its division by itself, rather than because of a failure. */
  get hasLeft(): boolean {
    const { division } = this;
    if (!this.isBroken || !this.#isServing) return false;
    return division?.inspection !== undefined && division.failure === undefined;
  }

  #end(noticedWithinUs: number): void {
    const { process } = this;
    if (process === undefined) return;
    process.end();
    this.#world.network.processEnded(process, noticedWithinUs);
    this.#isServing = false;
    this.process = undefined;
    this.server = undefined;
    this.startFailure = undefined;
    this.onEnded();
  }
}
