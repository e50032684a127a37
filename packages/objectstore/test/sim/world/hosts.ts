/** The hosts of a node. Each is a simulated process, which may die alone or outlive its node. */
import type { SimProcess } from 'kontiki/internal/simulator';
import type { DatabaseEngine } from '#src/db/engine/types.js';
import { Host } from '#src/db/host/host.js';
import type { HostPlatform } from '#src/db/host/protocol.js';
import type { Run } from '../run.js';
import { mountAll } from './file-system.js';
import type { Machine } from './machine.js';

export class SimHost {
  readonly process: SimProcess;
  readonly parent: SimProcess;
  /** The folder of its copy, once it has opened a database. */
  folder: string | undefined;
  /** Its drive holds it, so that only a power failure ends it. */
  isHeld = false;
  /** It has been killed, or its node has ended. */
  isAbandoned = false;
  readonly #machine: Machine;
  readonly #onExit: () => void;

  constructor(run: Run, machine: Machine, parent: SimProcess, onExit: () => void) {
    this.process = run.world.startProcess(machine.host);
    this.parent = parent;
    this.#machine = machine;
    this.#onExit = onExit;
    machine.hosts.add(this);
  }

  kill(): void {
    this.isAbandoned = true;
    if (!this.isHeld) this.end();
  }

  end(): void {
    if (!this.#machine.hosts.delete(this)) return;
    this.process.end();
    this.#onExit();
  }
}

export function hostPlatformOf(
  run: Run,
  machine: Machine,
  main: SimProcess,
  engine: DatabaseEngine,
): HostPlatform {
  const start: HostPlatform['start'] = ({ onMessage, onExit }) => {
    const host = new SimHost(run, machine, main, () => main.timers.defer(() => onExit('SIGKILL')));
    const { process } = host;
    const noting = (how: 'create' | 'open') => (directory: string, fs) => {
      host.folder = directory.split('/').slice(0, -2).join('/');
      return engine[how](directory, fs);
    };
    const program = new Host({
      runtime: process,
      fileSystem: mountAll(run, machine, process),
      engine: { ...engine, create: noting('create'), open: noting('open') },
      release: undefined,
      post: (text) => main.timers.defer(() => onMessage(text)),
      onFailure: (error) => run.fail('assertions', `a host of ${machine.host} fails: ${error}`),
    });
    return {
      post: (text) => process.timers.defer(() => program.receive(text)),
      kill: () => host.kill(),
    };
  };
  return { prepare() {}, start };
}
