/** Faults that matter only together, or at one moment, which chance alone would hardly find. */
import type { DiskFaults } from 'kontiki/internal/simulator';
import { isStoreError } from '#src/model/errors.js';
import { repair, setReplicas } from '../operator.js';
import { pick } from '../scenario.js';
import { command } from '../workload/client.js';
import { DISK_PATHS, HOME } from '../world/machine.js';
import { failing, flipBits } from './disk-faults.js';
import { anyEnd, type Fault, type FaultContext, mishandling, whileDown } from './fault.js';
import { atStep } from './steps.js';

const nothing = (): void => undefined;

/** The next start finds bytes in the page cache that no fsync has covered. */
async function killAfterWrite(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  const kind = pick(random, [/^write .*\.block$/, /^write .*\.pack$/]);
  if (!(await atStep(context, machine, kind, 2))) return;
  await run.sleep(random.between(0, 3 * (run.scenario.syncUs / 1000) + 10));
  tell(`${machine.host} is killed just after a step ${kind}`);
  await whileDown([machine], (one) => one.kill(), nothing);
}

/** A member is away until it needs a copy of the database, and dies as it installs that. */
async function crashInCopy(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  if (run.nodes.length < 3) return;
  tell(`${machine.host} is down for long, and dies as it installs a database`);
  await whileDown([machine], anyEnd(random), () => run.during(2500));
  const step = pick(random, [/^rename .*\/db$/, /^rename .*\/db\.incoming$/]);
  if (!(await atStep(context, machine, step, 1))) return;
  const isPower = random.chance(30);
  await whileDown([machine], (one) => (isPower ? one.losePower() : one.kill()), nothing);
}

/** A node is down until its pipelines are closed, and another dies as it removes such a log. */
async function crashInClose(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  const other = random.pick(run.nodes.filter((one) => one !== machine));
  if (other === undefined) return;
  await whileDown([other], anyEnd(random), async () => {
    await run.during(2000);
    if (!(await atStep(context, machine, /^syncDirectory \/datanode\/raft$/, 1))) return;
    tell(`${other.host} is down, and ${machine.host} dies as it closes a pipeline`);
    await whileDown(
      [machine],
      (one) => (random.chance(50) ? one.losePower() : one.kill()),
      nothing,
    );
  });
}

export const fsyncsOf =
  (kind: RegExp): DiskFaults =>
  ({ operation, path }) =>
    operation === 'sync' && kind.test(path) ? 'EIO' : undefined;

/** The fsyncs of one container begin to fail when it is looked at for compaction. */
async function failCompaction(context: FaultContext): Promise<void> {
  const { machine, tell } = context;
  const { path } = (await atStep(context, machine, /^stat .*\.pack$/, 8)) ?? {};
  const volume = machine.volumes.find(({ tree }) => path && tree.find(path));
  if (path === undefined || volume === undefined) return;
  const folder = path.slice(0, path.lastIndexOf('/'));
  tell(`the fsyncs in ${volume.name}${folder} fail`);
  await failing(context, volume, fsyncsOf(new RegExp(`^${folder}/`)));
}

/** A node gets its containers back on a new disk, whose fsyncs fail for one of the copies. */
async function failCopy(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  const volume = random.pick(machine.blockVolumes.filter((one) => machine.disks.includes(one)));
  const name = random.pick(volume?.containerNames ?? []);
  if (volume === undefined || name === undefined) return;
  await mishandling([machine], async () => {
    tell(`${volume.name} is replaced, and the fsyncs of container ${name} fail there`);
    await whileDown([machine], anyEnd(random), () =>
      run.tolerance.harm(machine, [volume], () => volume.wipe()),
    );
    const fault = fsyncsOf(new RegExp(`/containers/${name}/`));
    await failing({ ...context, durationMs: 3000 }, volume, fault);
  });
}

/** One node loses its pipelines' logs while another is down, so its replicas stay sealed (O-6). */
function loseLogs({ run, random, machine, tell }: FaultContext): Promise<void> {
  const others = random.shuffle(run.nodes.filter((other) => other !== machine)).slice(0, 1);
  return mishandling([machine, ...others], async () => {
    if (!machine.isReady || !run.tolerance.canSpare(machine)) return;
    tell(`${machine.host} loses the logs of its pipelines while ${others[0]?.host} is down`);
    run.tolerance.damage(machine);
    await whileDown(others, anyEnd(random), async () => {
      await whileDown([machine], anyEnd(random), () => machine.delete(`${HOME}/datanode/raft`));
      await run.during(6000);
    });
  });
}

/** The replicas that are to stay have rotted unread when the operator lowers the count (O-10). */
async function trimAfterRot(context: FaultContext): Promise<void> {
  const { run, random } = context;
  if (run.nodes.length < 3) return;
  for (const machine of random.shuffle(run.nodes).slice(1)) flipBits(context, machine, 2);
  await run.during(1200);
  if (!run.isHealing) await setReplicas(run, pick(random, [1, 2]));
}

/** One of three members is down, and the operator tries to remove another (O-23). */
async function removeBesideDown(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  const members = () => run.nodes.filter(({ isMember }) => isMember);
  if (members().length !== 3 || !(await context.alone()) || members().length !== 3) return;
  const nodeId = random.pick(members().filter((other) => other !== machine))?.node?.id;
  if (nodeId === undefined || !machine.isMember) return;
  tell(`${machine.host} is down, and the operator tries to remove another member`);
  await whileDown([machine], anyEnd(random), async () => {
    await run.sleep(random.below(2000));
    for (const group of ['om', 'scm'] as const) {
      const { error } = await command(run, ({ cluster }) =>
        group === 'om'
          ? cluster.om.call('checkRemoval', { nodeId })
          : cluster.scm.call('checkRemoval', { nodeId }),
      );
      if (isStoreError(error, 'PreconditionFailed')) run.reach('removal refused');
      if (error !== undefined) continue;
      run.fail('availability', `the ${group} permits a removal that leaves no running majority`);
    }
  });
}

/** The SCM restarts, and knows no replicas, while a repair looks for lost keys (O-29). */
async function restartInRepair(context: FaultContext): Promise<void> {
  const { run, random, tell } = context;
  tell('all nodes are killed during a repair');
  const repaired = repair(run);
  await run.sleep(random.between(5, 60));
  await whileDown(run.nodes, (one) => one.kill(), nothing);
  await repaired;
}

/** The disk to which a container moves is given up during one of the move's last fsyncs. */
async function failMoveTarget(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  const [target] = machine.locate(DISK_PATHS[1]);
  if (machine.flags.disks?.length !== 2 || !machine.disks.includes(target)) return;
  await command(run, ({ store }) => store.admin.emptyDisk(machine.address, DISK_PATHS[0]));
  if (!(await atStep(context, machine, /^rename \/incoming$/, 1))) return;
  const isLate = random.chance(50);
  if (isLate && !(await atStep(context, machine, /^syncDirectory $/, 1))) return;
  tell(`${target.name} fails while a container moves to it`);
  const [{ slowUs }, delay] = [isLate ? machine.home : target, { us: 1_500_000 }];
  slowUs.add(delay);
  await failing({ ...context, durationMs: 1400 }, target, ({ path }) =>
    path === '/disk.json' ? 'EIO' : undefined,
  );
  slowUs.delete(delay);
}

/** The name of a container's new folder cannot be fsynced, and then the node restarts. */
function failNewFolder(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  const volume = pick(random, machine.blockVolumes);
  let hasFailed = false;
  const fault: DiskFaults = ({ operation, path }) => {
    if (operation !== 'syncDirectory' || !path.endsWith('/containers')) return undefined;
    hasFailed = true;
    return 'EIO';
  };
  return mishandling([machine], async () => {
    volume.faults.add(fault);
    await run.until(() => hasFailed || run.isHealing, 4000);
    await run.sleep(random.below(300));
    volume.faults.delete(fault);
    if (!hasFailed) return;
    tell(`the fsync of a new folder fails on ${volume.name}, and ${machine.host} is restarted`);
    await whileDown([machine], (one) => one.kill(), nothing);
  });
}

export const COINCIDENCES: readonly Fault[] = [
  { name: 'kill after a write', weight: 12, run: killAfterWrite },
  { name: 'crash in a database copy', weight: 7, run: crashInCopy },
  { name: 'crash in the close of a pipeline', weight: 4, run: crashInClose },
  { name: 'failed fsync in a compaction', weight: 8, run: failCompaction },
  { name: 'failed fsync in a copy', weight: 6, run: failCopy },
  { name: 'lost logs beside a node that is down', weight: 6, run: loseLogs },
  { name: 'lower replica count after flipped bits', weight: 6, run: trimAfterRot },
  { name: 'restart during a repair', weight: 4, run: restartInRepair },
  { name: 'failed disk in a move', weight: 4, run: failMoveTarget },
  { name: 'failed fsync of a new folder', weight: 4, run: failNewFolder },
  { name: 'removal beside a member that is down', weight: 4, run: removeBesideDown },
];
