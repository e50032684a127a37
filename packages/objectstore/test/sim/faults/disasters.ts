/**
 * `restore` and `recover`. They may undo the writes after a known moment. All invariants go on
 * holding for everything else (O-30), and the nodes must end up in one new cluster (O-31).
 */
import type { DiskFaults } from 'kontiki/internal/simulator';
import { listBackups } from '#src/datanode/index.js';
import type { FsckProblem, ObjectStore } from '#src/index.js';
import { restoreNode } from '#src/node/recovery/restore.js';
import type { RestoreRequest } from '#src/node/recovery/restore-plan.js';
import { joinFlags, noteFrozen, restoreRequest, retire } from '../operator.js';
import type { Run } from '../run.js';
import { pick } from '../scenario.js';
import { FLAT } from '../workload/buckets.js';
import { type Client, command } from '../workload/client.js';
import type { Machine } from '../world/machine.js';
import { anyEnd, type Fault, type FaultContext, mishandling, whileDown } from './fault.js';
import { atStep } from './steps.js';

const READY_WITHIN_MS = 40_000;
/** A member of a healthy cluster has every entry that was committed this long ago. */
const REPLICATED_WITHIN_MS = 1000;
/** Long enough for deletions, compactions and conversions to finish. */
const OLD_BACKUP_MS = 5000;
const PART_BYTES = 2000;

/** Runs the command until it has finished. It may be killed once, or fail to rename a folder. */
async function runCommand(
  context: FaultContext,
  machine: Machine,
  source: RestoreRequest['source'],
  goesBack = false,
): Promise<void> {
  const { run, random, tell } = context;
  const request = { ...restoreRequest(machine), source };
  const start = () =>
    machine.command(async (platform) => {
      const backups = goesBack ? await listBackups(platform.fileSystem, machine.diskPaths) : [];
      const from = backups.find(({ kind }) => kind === 'metadata')?.path;
      return await restoreNode(platform, { ...request, from });
    });
  run.operator.hasRestored = true;
  run.emit((observer) => observer.onRestoreCommand?.(machine, source));
  const first = start();
  const { process } = machine;
  if (random.chance(30)) {
    const step = atStep(context, machine, pick(random, [/./, /^rename /]), pick(random, [12, 150]));
    void step.then((use) => {
      if (use === undefined || machine.process !== process) return;
      tell(`the command on ${machine.host} is interrupted at ${use.operation} ${use.path}`);
      run.reach('restore interrupted');
      if (random.chance(70)) machine.losePower();
      else machine.kill();
    });
  }
  let left = random.chance(25) ? 1 + random.below(4) : 0;
  const fault: DiskFaults = ({ operation, path }) =>
    operation === 'rename' && path.endsWith('.staged') && --left === 0 ? 'EIO' : undefined;
  machine.home.hasFailed = false;
  machine.home.faults.add(fault);
  const outcome = await first;
  machine.home.faults.delete(fault);
  // After a failed rename the operator may as well start the node, which finishes the swap.
  const isRepeated = outcome === undefined || (machine.home.hasFailed && random.chance(50));
  const { error } = (isRepeated ? await start() : machine.home.hasFailed ? {} : outcome) ?? {};
  if (error !== undefined) run.fail('recovery', `the command on ${machine.host}: ${error.message}`);
  if (random.chance(50)) machine.losePower();
  const { cluster, succession } = JSON.parse(
    machine.textOf(`${machine.metadata}/node.json`) ?? '{}',
  );
  if (succession?.lastIndex !== undefined) run.successorIds.add(cluster.id);
}

/** Checks that each of the machines becomes ready, and never as a node of another cluster. */
async function untilUnited(run: Run, machines: readonly Machine[], formerId: unknown) {
  const earlier = machines.map(({ failures }) => failures);
  const isUnited = (): boolean =>
    machines.every(({ host, node, isDoomed, failures }, n) => {
      // One with corrupt metadata may refuse to start, and is wiped when the faults have ended.
      if (node === undefined) return isDoomed && failures >= (earlier[n] ?? 0) + 2;
      if (node.clusterId === run.clusterId && node.clusterId !== formerId) return true;
      run.fail('one history', `${host} is ready in a second cluster, ${node.clusterId}`);
      return false;
    });
  if (await run.until(isUnited, READY_WITHIN_MS)) return;
  const { host } = machines.find(({ isReady }) => !isReady) ?? {};
  run.fail('recovery', `${host} has not joined the new cluster`);
}

/** Starts machines that are held, one after the other. One may die in its start. */
async function startEach(context: FaultContext, machines: readonly Machine[]): Promise<void> {
  const { run, random, tell } = context;
  const starts = machines.map(async (machine) => {
    await run.sleep(pick(random, [0, 0, 300, 3000]));
    machine.release();
    if (!random.chance(15) || !(await atStep(context, machine, /./, 200))) return;
    tell(`${machine.host} dies as it starts`);
    await whileDown([machine], anyEnd(random), () => undefined);
  });
  await Promise.all(starts);
}

async function stopAll({ random }: FaultContext, machines: readonly Machine[]): Promise<void> {
  for (const machine of machines) machine.hold();
  await Promise.all(machines.map(anyEnd(random)));
}

/** The directory is lost, and so is each copy of it on a disk. The other disks may keep a stamp. */
function loseMetadata(machine: Machine, keepsStamps = false): void {
  machine.home.wipe();
  machine.home.isHarmed = true;
  for (const place of machine.diskPaths.map((path) => `${path}/metadata`)) {
    if (!keepsStamps || machine.has(`${place}/node.json`)) machine.delete(place);
  }
}

/** A node of a healthy cluster loses its metadata, and must be back without an operator (O-91). */
async function loseDirectory(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  if (run.nodes.length < 3 || !(await context.alone()) || !run.tolerance.canSpare(machine)) return;
  const hasOwnDisks = run.scenario.disks > 0 && !machine.blockVolumes.includes(machine.home);
  if (!hasOwnDisks || run.tolerance.replicasSince(run.nowMs) < 2) return;
  if (random.chance(70)) await command(run, ({ store }) => store.admin.backUpToDisks());
  await run.sleep(context.durationMs / 4);
  await mishandling([machine], async () => {
    const { nodeId } = machine;
    const diskIds = () => `${machine.blockPaths.map((path) => machine.diskIdAt(path))}`;
    const before = diskIds();
    await whileDown([machine], anyEnd(random), () => {
      tell(`${machine.host} loses its directory, and keeps its disks`);
      run.tolerance.damage(machine);
      const keepsStamps = machine.directoryFlag === undefined && random.chance(70);
      if (keepsStamps) tell(`the disks of ${machine.host} that had no copy keep their stamps`);
      run.tolerance.harm(machine, [machine.home], () => loseMetadata(machine, keepsStamps));
      machine.flags = joinFlags(run, machine);
      machine.mayLeak = true;
      run.emit((observer) => observer.onRestore?.(machine));
    });
    if (random.chance(30) && (await atStep(context, machine, /./, 100))) {
      tell(`${machine.host} dies as it starts`);
      await whileDown([machine], anyEnd(random), () => undefined);
    }
    if (!(await run.until(() => machine.isReady, READY_WITHIN_MS))) {
      return run.fail('recovery', `${machine.host} has not joined its cluster again`);
    }
    if (machine.nodeId === nodeId) run.fail('one history', `${machine.host} has its former id`);
    if (diskIds() !== before) run.fail('safe removals', `${machine.host} has formatted a disk`);
    machine.isDoomed = false;
    run.tolerance.repaired(machine);
  });
}

/** Most or all directories are lost, and the store comes back from the backups on its disks. */
async function restoreFromDisks(context: FaultContext): Promise<void> {
  const { run, random, durationMs, tell } = context;
  if (run.scenario.disks === 0 || !(await context.alone()) || !run.tolerance.expectsRecovery())
    return;
  const [machines, formerId, sinceMs] = [run.nodes, run.clusterId, run.nowMs];
  // Blocks in the directory would be lost with it.
  if (machines.some(({ blockVolumes, home }) => blockVolumes.includes(home))) return;
  const { result } = await command(run, ({ store }) => store.admin.backUpToDisks());
  if (result?.failures.length !== 0 || result.index.length < machines.length) return;
  await run.sleep(durationMs / 2);
  await mishandling(machines, async () => {
    await stopAll(context, machines);
    const spared = machines.length > 1 && random.chance(25) ? pick(random, machines) : undefined;
    const lost = machines.filter((machine) => machine !== spared);
    tell(`${lost.map(({ host }) => host)} lose their directories, and are restored from disks`);
    run.tolerance.undoSince(sinceMs);
    for (const machine of lost) loseMetadata(machine);
    await Promise.all(lost.map((machine) => runCommand(context, machine, 'backup')));
    run.tolerance.undoSince(sinceMs);
    noteFrozen(run);
    await startEach(context, machines);
    await untilUnited(run, machines, formerId);
    run.reach('store restored');
  });
}

/** The backup has a part of an upload, whose block is deleted afterwards. */
async function backUpInUpload(run: Run, store: ObjectStore) {
  const upload = await store.createMultipartUpload(FLAT, 'abandoned');
  await upload.putPart(1, run.ledger.newContent([PART_BYTES]).bytes);
  const report = await store.admin.backUpToDisks();
  await upload.abort();
  return report;
}

/** As a repair that ends after its first step. The freeze keeps that deletion pending. */
async function freeOneLeak(run: Run, { store, cluster }: Client): Promise<void> {
  const leaks = async () => {
    const { problems, counts } = await store.admin.fsck();
    return counts.unreachable > 0 ? undefined : problems.filter(({ kind }) => kind === 'leaked');
  };
  const [first, ...others] = (await leaks()) ?? [];
  const { containerId = 0, localId = 0 } = first ?? {};
  const isSibling = (one: FsckProblem) =>
    one.containerId === containerId && one.localId !== localId;
  if (!others.some(isSibling)) return;
  await cluster.scm.call('deleteBlocks', { blocks: [{ containerId, localId }] });
  if ((await leaks())?.some(isSibling) !== false) return;
  run.fail('no leaks', `fsck no longer finds the leaked blocks of container ${containerId}`);
}

/** No directory is lost. One node takes the store back to a backup, and the others follow. */
export async function goBack(context: FaultContext, isOld = false): Promise<void> {
  const { run, random, durationMs, tell } = context;
  if (!(await context.alone()) || !run.tolerance.expectsRecovery()) return;
  const [machines, formerId, sinceMs] = [run.nodes, run.clusterId, run.nowMs];
  const { result } = await command(run, ({ store }) =>
    isOld ? backUpInUpload(run, store) : store.admin.backUpToDisks(),
  );
  // A node with a corrupt index and no backup of it refuses, and the operator takes another.
  const isRestorable = ({ address, isDoomed }: Machine) =>
    result?.metadata.includes(address) && (!isDoomed || result.index.includes(address));
  const first = random.pick(machines.filter(isRestorable));
  if (first === undefined) return;
  await run.sleep(isOld ? OLD_BACKUP_MS : durationMs / 2);
  await mishandling(machines, async () => {
    await stopAll(context, machines);
    tell(`all nodes are stopped, and ${first.host} goes back to a backup`);
    run.tolerance.undoSince(sinceMs);
    await runCommand(context, first, 'backup', true);
    run.tolerance.undoSince(sinceMs);
    noteFrozen(run);
    for (const group of [[first], machines.filter((machine) => machine !== first)]) {
      await startEach(context, group);
      await untilUnited(run, group, formerId);
    }
    run.reach('store restored');
    if (isOld) await command(run, (client) => freeOneLeak(run, client));
  });
}

/** The former members cannot reach the recovered one, so they elect a leader and take writes. */
async function returnApart(
  context: FaultContext,
  survivor: Machine,
  others: readonly Machine[],
  sinceMs: number,
) {
  const { run, tell } = context;
  const { network } = run.world;
  const links = others.flatMap(({ host }) => [
    network.link(host, survivor.host),
    network.link(survivor.host, host),
  ]);
  tell(`the former members return, and cannot reach ${survivor.host}`);
  run.tolerance.rollBack(sinceMs);
  for (const link of links) link.cut();
  for (const machine of others) machine.release();
  if (await run.until(() => others.some(({ isReady }) => isReady), 8000)) {
    run.reach('former majority returned');
  }
  await run.sleep(1000);
  for (const link of links) link.restore();
  const hasLeft = ({ node }: Machine) => node === undefined || node.clusterId === run.clusterId;
  if (!(await run.until(() => others.every(hasLeft), 15_000))) {
    run.fail('one history', 'the former cluster runs on beside the recovered one');
  }
}

/** All nodes go down, and one member is recovered. The others return later, or one is lost. */
async function recoverFromMember(context: FaultContext): Promise<void> {
  const { run, random, tell } = context;
  if (!(await context.alone()) || !run.tolerance.expectsRecovery()) return;
  const [machines, formerId] = [run.nodes, run.clusterId];
  const candidates = machines.filter(({ isMember, isDoomed }) => isMember && !isDoomed);
  const survivor = random.pick(candidates);
  if (survivor === undefined) return;
  let others = machines.filter((machine) => machine !== survivor);
  await mishandling(machines, async () => {
    const sinceMs = run.nowMs - (others.length > 0 ? REPLICATED_WITHIN_MS : 0);
    await stopAll(context, machines);
    tell(`all nodes are down, and the store is recovered on ${survivor.host}`);
    run.tolerance.undoSince(sinceMs);
    await runCommand(context, survivor, 'member');
    run.tolerance.undoSince(sinceMs);
    noteFrozen(run);
    await startEach(context, [survivor]);
    await untilUnited(run, [survivor], formerId);
    const lost = others.length >= 2 && random.chance(25) ? pick(random, others) : undefined;
    if (lost !== undefined) {
      tell(`${lost.host} is lost`);
      retire(run, lost);
      others = others.filter((machine) => machine !== lost);
    }
    const isApart = others.length >= 2 && run.scenario.isCareless;
    if (isApart && formerId !== undefined) run.runningFormerIds.add(formerId);
    await (isApart ? returnApart(context, survivor, others, sinceMs) : startEach(context, others));
    await untilUnited(run, others, formerId);
    run.reach('store recovered');
  });
}

export const DISASTERS: readonly Fault[] = [
  { name: 'restore from the disks', weight: 14, run: restoreFromDisks },
  { name: 'lost directory', weight: 8, run: loseDirectory },
  { name: 'return to a backup', weight: 8, run: goBack },
  { name: 'return to an old backup', weight: 4, run: (context) => goBack(context, true) },
  { name: 'recovery from one member', weight: 12, run: recoverFromMember },
];
