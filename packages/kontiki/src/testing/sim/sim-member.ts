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
  /** The machine that it runs on; named after the server when absent. */
  readonly host?: string;
  readonly options: RaftOptions;
  readonly diskSpeed: DiskSpeed;
  readonly hasDataBesideLog: boolean;
  /** From whom state machines fetch snapshots by themselves; undefined: leaders send them. */
  readonly sources: (() => readonly SimMember[]) | undefined;
  readonly logger?: Logger;
  stateMachine(context: SimMachineContext): StateMachine;
}

/** A server of a simulation, over all lives of its process. */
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
  /** Its disk is gone, and so is it. */
  isLost = false;
  /** Something on its disk has rotted. */
  isRotten = false;
  /** An operator wants it to start no elections. */
  isHeldBack = false;
  /** Called when its process has ended. */
  onEnded: () => void = () => undefined;
  /** Is told of the state machine of each life, before it is given anything. */
  onMachine: (machine: StateMachine) => void = () => undefined;
  #isWanted = false;
  /** The server runs: nobody closes it because its start failed, or in order. */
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

  /** A new life begins with what the disk has; `group` names the peers that it is started with. */
  start(group = this.#options.group): void {
    if (this.isLost) return;
    this.#isWanted = true;
    if (this.process !== undefined) return;
    const { options, logger = NULL_LOGGER } = this.#options;
    const process = this.#world.startProcess(this.host);
    const fileSystem = this.disk.mount(process);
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
    if (hasDataBesideLog) keepStateMachineData(machine, fileSystem);
    if (this.peer.dataStreamAddress === '') return machine;
    takeDataStreams(machine, fileSystem, this.disk, (violation) => {
      // Thrown by the state machine, it would only close the group on this server.
      this.#world.loop.after(0, 'turn', undefined, () => {
        throw violation;
      });
    });
    return machine;
  }

  /** The process ends at once. Files keep what was written, as the system has it. */
  kill(): void {
    this.#isWanted = false;
    this.#end(5_000);
  }

  /** The machine loses its power: so do files what was not synced. */
  losePower(): void {
    this.#isWanted = false;
    this.#end(2_000_000);
    this.disk.losePower();
  }

  /** The machine burns down. */
  lose(): void {
    this.losePower();
    this.disk.wipe();
    this.isLost = true;
  }

  /** An orderly close, after which its process is still there. */
  async close(): Promise<void> {
    this.#isWanted = false;
    this.#isServing = false;
    await this.server?.close();
  }

  /** An orderly close and end; a start that is asked for meanwhile follows it. */
  stopLater(): void {
    const { process } = this;
    void this.close().then(() => {
      if (process === undefined || this.process !== process) return;
      this.#end(5_000);
      if (this.#isWanted) this.start();
    });
  }

  /** Its part in the group has ended, or never began: somebody has to start it again. */
  get isBroken(): boolean {
    if (!this.#isWanted) return false;
    return this.startFailure !== undefined || this.division?.lifeCycleState === 'CLOSED';
  }

  /** Why its part in the group has ended, or never began; undefined when nothing failed. */
  get endedBy(): unknown {
    return this.startFailure ?? this.division?.failure;
  }

  /** Something was done to this life that may end its part in the group. */
  get hadFault(): boolean {
    return this.disk.hasFailed || this.machine.hasFailed;
  }

  /** It has closed its part in the group by itself, and not because something failed. */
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
