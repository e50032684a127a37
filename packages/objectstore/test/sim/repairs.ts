/** Once the faults have ended, the operator does what `status` and the nodes' messages advise. */
import { RESTORE_ADVICE } from '#src/db/records.js';
import type { ClusterStatus, NodeStatus } from '#src/index.js';
import { messageOf } from '#src/model/errors.js';
import { restoreNode } from '#src/node/recovery/restore.js';
import { NEW_NODE_ADVICE } from '#src/node/recovery/restore-messages.js';
import { followAdvice } from './advice.js';
import { whileDown } from './faults/fault.js';
import { joinFlags, prepareJoiner, restoreRequest, wipe } from './operator.js';
import type { Run } from './run.js';
import { command } from './workload/client.js';
import type { Machine } from './world/machine.js';

/** How long a node with damaged metadata gets to recover by itself. */
const PATIENCE_MS = 12_000;
const MAX_ADDED_MACHINES = 6;
/** A change of members may be refused while another is in progress. */
const MAX_RESTORES = 4;

export class Repairs {
  readonly #run: Run;
  readonly #sinceMs: number;
  /** How often each machine was restarted for a failed disk. */
  readonly #restarts = new Map<Machine, number>();
  /** When `restore` was run on each machine. */
  readonly #restoredAtMs = new Map<Machine, readonly number[]>();
  #added = 0;

  constructor(run: Run) {
    this.#run = run;
    this.#sinceMs = run.nowMs;
  }

  /** Takes the steps that are due. With no status, the store does not answer. */
  async next(status: ClusterStatus | undefined): Promise<void> {
    const run = this.#run;
    for (const machine of run.nodes) {
      if (this.#needsOperator(machine, status)) await this.#bringBack(machine, status);
    }
    const { om, scm, storage } = status ?? {};
    if (om === undefined || scm === undefined || storage === undefined) return;
    for (const node of storage.nodes) await this.#tend(node);
    if (!run.nodes.every(({ isReady }) => isReady)) return;
    await followAdvice(run, status?.findings ?? []);
    const ids = new Set(run.nodes.map(({ nodeId }) => nodeId));
    const gone = [...storage.nodes, ...om.members, ...scm.members].find(({ id }) => !ids.has(id));
    if (gone !== undefined) {
      const { error } = await command(run, ({ store }) =>
        store.admin.removeNode(gone.id, { acceptsLosses: true }),
      );
      this.#tell(`removes the node that was at ${gone.address}: ${error?.message ?? 'done'}`);
      if (error === undefined) return;
    }
    const lacksMember = run.nodes.length > 1 && Math.min(om.members.length, scm.members.length) < 3;
    if ((run.nodes.length < storage.replicas || lacksMember) && this.#added < MAX_ADDED_MACHINES) {
      this.#added++;
      const machine = prepareJoiner(run);
      if (lacksMember) machine.flags = { ...machine.flags, roles: ['om', 'scm', 'datanode', 's3'] };
      this.#tell(`adds ${machine.host}`);
      machine.release();
    }
  }

  #needsOperator(machine: Machine, status: ClusterStatus | undefined): boolean {
    const { tolerance, nowMs, nodes } = this.#run;
    const isLast = !nodes.some((other) => other !== machine && other.isMember && !other.isDoomed);
    // Its directory may be the only one with the history that the others have forgotten.
    const mayBeAhead = tolerance.mayBeUndone({ startedMs: nowMs, endedMs: nowMs });
    if (!machine.isDoomed || isLast || mayBeAhead) return false;
    const isLate = nowMs - (this.#restoredAtMs.get(machine)?.at(-1) ?? this.#sinceMs) > PATIENCE_MS;
    const isNamed = (status?.findings ?? []).some(({ fields }) =>
      [fields?.node, fields?.peer].includes(machine.address),
    );
    return machine.failures >= 2 || (isLate && (isNamed || !machine.isReady));
  }

  /**
   * A node whose message advises `restore` gets that, and it must work beside a running cluster.
   * One with another history is told to make way for a new node on empty disks.
   */
  async #bringBack(machine: Machine, status: ClusterStatus | undefined): Promise<void> {
    const { tolerance } = this.#run;
    const failure = machine.lastFailure === undefined ? '' : messageOf(machine.lastFailure);
    const times = this.#restoredAtMs.get(machine) ?? [];
    if (!failure.includes(RESTORE_ADVICE) || !tolerance.expectsRecovery()) {
      return await this.#wipe(machine);
    }
    if (status?.om === undefined || status.scm === undefined) return;
    if (times.length === MAX_RESTORES) {
      return this.#run.fail('recovery', `\`restore\` does not help ${machine.host}: ${failure}`);
    }
    await whileDown(
      [machine],
      (one) => one.stop(),
      () => this.#restore(machine),
    );
    this.#restoredAtMs.set(machine, [...times, this.#run.nowMs]);
  }

  async #restore(machine: Machine): Promise<void> {
    const run = this.#run;
    const request = { ...restoreRequest(machine), join: joinFlags(run, machine).join };
    const { result, error } = (await machine.command((one) => restoreNode(one, request))) ?? {};
    this.#tell(`runs restore on ${machine.host}: ${result?.action ?? error?.message}`);
    machine.failures = 0;
    if (error?.message.includes(NEW_NODE_ADVICE)) return wipe(run, machine);
    if (result === undefined || result.action === 'none') return;
    if (result.action === 'new-cluster') {
      run.fail('one history', `a restore on ${machine.host} founds a cluster beside a running one`);
    }
    run.reach('damaged node restored');
    machine.mayLeak = true;
    run.emit((observer) => observer.onRestore?.(machine));
    run.tolerance.repaired(machine);
  }

  #wipe(machine: Machine): Promise<void> {
    this.#tell(`wipes ${machine.host}`);
    this.#run.reach('damaged node wiped');
    return whileDown(
      [machine],
      (one) => one.stop(),
      () => wipe(this.#run, machine),
    );
  }

  async #tend({ id, service, disks, health }: NodeStatus): Promise<void> {
    const run = this.#run;
    const machine = run.nodes.find(({ nodeId }) => nodeId === id);
    if (machine === undefined || health !== 'healthy') return;
    if (service !== 'inService') {
      this.#tell(`recommissions ${machine.host}`);
      await command(run, ({ store }) => store.admin.recommissionNode(id));
    }
    const restarts = this.#restarts.get(machine) ?? 0;
    if (!machine.isReady || restarts >= 2 || disks.every(({ failure }) => failure === undefined))
      return;
    this.#restarts.set(machine, restarts + 1);
    this.#tell(`restarts ${machine.host} for its failed disk`);
    await whileDown(
      [machine],
      (one) => one.stop(),
      () => undefined,
    );
  }

  #tell(what: string): void {
    this.#run.note('fault', `the operator ${what}`);
  }
}
