/** What an operator does by the manual. The mistakes and the recovery are made of these steps. */
import type { ClusterStatus, LostKey, NodeOptions } from '#src/index.js';
import { isStoreError, textDetailOf } from '#src/model/errors.js';
import type { Redundancy } from '#src/model/redundancy.js';
import type { RestoreRequest } from '#src/node/recovery/restore-plan.js';
import type { Run } from './run.js';
import { VERSIONED } from './workload/buckets.js';
import { type Client, command } from './workload/client.js';
import { storeEndpoint } from './workload/endpoints.js';
import type { Machine } from './world/machine.js';

/** Runs `status`, and shows the answer to the invariants. */
export async function readStatus(run: Run): Promise<ClusterStatus | undefined> {
  const sinceMs = run.nowMs;
  const { result: status } = await command(run, ({ store }) => store.admin.status());
  if (status === undefined) return undefined;
  run.emit((observer) => observer.onStatus?.(status, sinceMs));
  run.tolerance.sawStatus(status, sinceMs);
  return status;
}

/** Asks the SCM for its containers, so that the invariants see which replicas it counts. */
export async function listContainers(run: Run): Promise<void> {
  await command(run, ({ cluster }) => cluster.scm.call('listContainers', { limit: 1000 }));
}

/** Runs `safe-to-stop` for a node, and shows a yes to the invariants. */
export async function askGate(run: Run, machine: Machine): Promise<void> {
  const [sinceMs, node] = [run.nowMs, machine.node?.id];
  if (node === undefined) return;
  const { result } = await command(run, ({ store }) => store.admin.checkStop({ node }));
  if (result?.isSafe) run.emit((observer) => observer.onSafeToStop?.(machine, sinceMs));
}

export async function setReplicas(run: Run, replicas: number): Promise<void> {
  run.note('fault', `the operator sets the replica count to ${replicas}`);
  run.operator.hasSetReplicas = true;
  const confirm = run.tolerance.setsReplicas(replicas);
  const { error } = await command(run, ({ store }) => store.admin.setReplicas(replicas));
  if (error === undefined) confirm();
}

/** Resolves to whether the store has confirmed it. */
export async function setRedundancy(run: Run, policy: Redundancy): Promise<boolean> {
  run.operator.policies.push(policy);
  const { error } = await command(run, ({ cluster }) =>
    cluster.scm.call('setRedundancy', { policy }),
  );
  run.note('fault', `the operator sets the policy ${policy}: ${error?.message ?? 'done'}`);
  return error === undefined;
}

export async function writeOff(run: Run, address: string, path: string): Promise<void> {
  const sinceMs = run.nowMs;
  const { result = 0 } = await command(run, ({ store }) => store.admin.writeOffDisk(address, path));
  if (result > 0) run.emit((observer) => observer.onWrittenOff?.(sinceMs));
}

export function noteFrozen(run: Run): void {
  run.frozen ??= { sinceMs: run.nowMs, values: new Set(run.history.certainValues().values()) };
}

/** Resolves to whether the store has confirmed it. */
export async function unfreeze(run: Run): Promise<boolean> {
  run.frozen = undefined;
  return (await command(run, ({ store }) => store.admin.unfreeze())).error === undefined;
}

/** A plan names keys and no blocks. What a repair then dismisses is judged block by block. */
const isUnharmed = ({ machines, operator }: Run): boolean =>
  !operator.hasRestored &&
  machines.every((one) => !one.hasLackedDisk && one.volumes.every(({ isHarmed }) => !isHarmed));

/** The runs in which a restored store has refused a repair for read errors after the faults. */
const hasLastingReadErrors = new WeakSet<Run>();

/**
 * Runs `fsck --repair`. Its plan must name no readable object (O-29), and is confirmed unless
 * `meanwhile` resolves to false.
 */
export async function repair(run: Run, meanwhile?: () => Promise<boolean>): Promise<void> {
  const nameOf = ({ bucket, key, versionId }: LostKey): string =>
    `${bucket}/${key}${bucket === VERSIONED ? `?versionId=${versionId}` : ''}`;
  // The loss of a part says nothing about its key. Neither that nor a read error excuses a change.
  const namesOf = (keys: readonly LostKey[]) =>
    keys.filter(({ part, readError }) => !part && !readError).map(nameOf);
  // No plan can know the blocks of a removed node that is yet to return. They must still be spared.
  const mayReturn = run.nodes.some(({ mayBeForgotten }) => mayBeForgotten);
  const readable = new Set<string>();
  const check = async (client: Client, name: string): Promise<void> => {
    run.history.mayDismiss(name);
    // The others may have been written again since.
    if (run.history.written.get(name)?.size !== 1 || name.includes('/hot/')) return;
    const read = await run.history.get('operator', name, () => storeEndpoint(client).get(name));
    if (typeof read !== 'string') return;
    readable.add(name);
    if (!mayReturn) run.fail('safe repairs', `${name} is readable, and called lost`);
  };
  const { result, error } = await command(run, (client) =>
    client.store.admin.repair({
      // The ledger could not tell whether a call that a fault has interrupted was applied.
      recordsLosses: run.isHealing,
      acceptsReadErrors: hasLastingReadErrors.has(run),
      async confirm({ lostKeys }) {
        const [first] = lostKeys;
        if (first !== undefined && isUnharmed(run)) {
          run.fail(
            'safe repairs',
            `no fault has touched a disk, and ${nameOf(first)} is called lost`,
          );
        }
        // Each read of a lost key takes seconds, which count against the time for the recovery.
        await Promise.all(namesOf(lostKeys).map((name) => check(client, name)));
        return meanwhile === undefined || (await meanwhile());
      },
    }),
  );
  const { leakedBlocks = 0, lostKeys = [], paths = [] } = result ?? {};
  const victim = namesOf(lostKeys).find((name) => readable.has(name));
  if (victim !== undefined) run.fail('safe repairs', `${victim} is readable, and is dismissed`);
  const done = `${leakedBlocks} blocks, ${lostKeys.length} keys and ${paths.length} paths are gone`;
  run.note('fault', `the operator runs fsck --repair: ${error?.message ?? done}`);
  if (error !== undefined && run.isHealing) moveKeptFolders(run, error);
  const isUnreadable = isStoreError(error) && error.details['unreadableKeys'] !== undefined;
  if (isUnreadable && run.isHealing && run.operator.hasRestored) hasLastingReadErrors.add(run);
  if (leakedBlocks > 0) run.reach('leaked block freed');
  if (lostKeys.length > 0) run.reach('lost key dismissed');
  if (paths.length > 0) run.reach('unaccounted path removed');
}

/** The store cannot use them, so the operator takes the folders that a refusal names away. */
function moveKeptFolders(run: Run, refusal: Error): void {
  const orphans = JSON.parse(textDetailOf(refusal, 'orphans') ?? '[]');
  for (const { address, path } of orphans as { address: string; path: string }[]) {
    const machine = run.nodes.find((one) => one.address === address);
    if (machine === undefined) continue;
    run.note('fault', `the operator moves ${path} of ${machine.host} elsewhere`);
    run.reach('kept folder given up');
    run.tolerance.harm(machine, machine.blockVolumes, () => machine.delete(path));
  }
}

export function joinFlags(run: Run, machine: Machine): Partial<NodeOptions> {
  const join = run.nodes.filter((other) => other !== machine).map(({ address }) => address);
  return { ...machine.flags, peers: undefined, join };
}

/** A new machine that will join, once it is released. */
export function prepareJoiner(run: Run): Machine {
  const machine = run.addMachine();
  machine.flags = joinFlags(run, machine);
  return machine;
}

/** `restore --yes`, with the node's own `--dir` and disks. */
export function restoreRequest(machine: Machine): RestoreRequest {
  return {
    source: 'backup',
    directory: machine.directoryFlag,
    disks: machine.flags.disks,
    address: machine.address,
    signal: new AbortController().signal,
    onProgress: () => undefined,
    confirm: () => true,
  };
}

/** Empties all disks of a node that is down. It then joins as a new node. */
export function wipe(run: Run, machine: Machine): void {
  const { tolerance } = run;
  tolerance.damage(machine);
  tolerance.harm(machine, machine.volumes, () => {
    for (const volume of machine.volumes) volume.wipe();
    machine.mountAll();
  });
  tolerance.repaired(machine);
  machine.isDoomed = false;
  machine.wasRemoved = false;
  machine.failures = 0;
  if (machine.flags.peers === undefined || run.isHealing) machine.flags = joinFlags(run, machine);
}

/** Takes a machine away with all that it holds. */
export function retire(run: Run, machine: Machine): void {
  machine.retire();
  run.tolerance.harm(machine, machine.volumes, () => undefined);
  run.tolerance.repaired(machine);
  for (const other of run.nodes) {
    if (other.flags.join !== undefined) other.flags = joinFlags(run, other);
  }
}

/**
 * Repeats `node remove` until the store has done it or refused it, or the run is as good as over.
 */
export async function removeNode(run: Run, nodeId: string): Promise<'removed' | 'refused'> {
  for (let attempt = 0; attempt < 20; attempt++) {
    const { error } = await command(run, ({ store }) =>
      store.admin.removeNode(nodeId, { acceptsLosses: true }),
    );
    if (error === undefined || isStoreError(error, 'NoSuchNode')) return 'removed';
    run.note('fault', `node remove ${nodeId.slice(0, 8)} fails: ${error.message}`);
    if (isStoreError(error) && error.reason !== 'Unavailable') break;
    await run.sleep(1000);
  }
  return 'refused';
}
