/** Commands of the operator that come at a bad moment. */
import { readStatus, removeNode, repair, retire, writeOff } from '../operator.js';
import { nodeSettings } from '../settings.js';
import { DISK_PATHS } from '../world/machine.js';
import { remount } from './disk-faults.js';
import { type Fault, type FaultContext, mishandling, whileDown } from './fault.js';
import { freeze } from './incidents.js';
import { atCall, atCommand } from './steps.js';

const nothing = (): void => undefined;
/** Later than the plan of a repair that does not wait for the leaders, which takes over 6 s. */
const LATE = {
  'raft.server.rpc.first-election.timeout.min': '16s',
  'raft.server.rpc.first-election.timeout.max': '17s',
  'raft.server.notification.no-leader.timeout': '20s',
};

/** A node has missed the deletion of a replica or a shard when the store is frozen (O-28a). */
async function freezeAtDeletion(context: FaultContext): Promise<void> {
  const { run, tell } = context;
  const machine = await atCommand(context, ({ kind }) => /^(delete|retire)Container/.test(kind));
  if (machine === undefined) return;
  tell(`${machine.host} is killed as it is told to delete a container`);
  const restarted = whileDown(
    [machine],
    (one) => one.kill(),
    () => run.sleep(300),
  );
  await Promise.all([restarted, freeze(context)]);
}

/** The last blocks are in the logs of pipelines alone, and those have no leaders yet (O-29). */
async function repairAfterStart(context: FaultContext): Promise<void> {
  const { run, tell } = context;
  if (!(await atCall(context, 'commitKey', 'answered'))) return;
  const machines = run.nodes;
  const { datanode } = nodeSettings(run.scenario);
  await mishandling(machines, async () => {
    tell('all nodes are killed, and the store is repaired before the pipelines have leaders');
    for (const machine of machines) {
      machine.mistakenFlags = { datanode: { ...datanode, raft: { ...datanode?.raft, ...LATE } } };
    }
    await whileDown(machines, (one) => one.kill(), nothing);
    for (const machine of machines) machine.mistakenFlags = {};
  });
  await run.until(() => machines.every(({ isReady }) => isReady) || run.isHealing, 5000);
  await repair(run);
  // With such timeouts, no new pipeline would open in time.
  await whileDown(machines, (one) => one.stop(), nothing);
}

/** A disk that was written off returns while a repair awaits its confirmation (O-29). */
async function returnInRepair(context: FaultContext): Promise<void> {
  const { run, machine, tell } = context;
  const path = DISK_PATHS[0];
  if (!(await context.alone()) || !machine.flags.disks?.includes(path)) return;
  const stop = () => machine.stop();
  const isBack = () => machine.mounts.has(path);
  await mishandling([machine], async () => {
    tell(`${path} of ${machine.host} is written off, and returns during a repair`);
    await whileDown([machine], stop, () => {
      machine.mounts.delete(path);
      machine.hasLackedDisk = true;
    });
    await run.until(() => machine.isReady, 3000);
    await writeOff(run, machine.address, path);
    await run.sleep(2000);
    const bringBack = async (): Promise<boolean> => {
      if (!isBack()) await whileDown([machine], stop, () => remount(run, machine));
      await run.until(() => machine.isReady, 3000);
      // The node has put new containers below the mount point meanwhile.
      await writeOff(run, machine.address, path);
      await run.sleep(2000);
      return machine.isReady;
    };
    await repair(run, bringBack);
    if (!isBack()) await bringBack();
  });
}

/** The SCM removes a lost node, and its leader restarts before the operator has the reply. */
async function restartInRemoval(context: FaultContext): Promise<void> {
  const { run, machine, tell } = context;
  const id = machine.node?.id;
  if (id === undefined || run.nodes.length < 3 || !(await context.alone())) return;
  await mishandling([machine], async () => {
    if (!run.tolerance.canSpare(machine)) return;
    tell(`${machine.host} is lost, and the other nodes restart during its removal`);
    run.tolerance.damage(machine);
    retire(run, machine);
    await run.sleep(3000);
    const sent = atCall(context, 'removeNode', 'sent');
    const removed = removeNode(run, id);
    if (await Promise.race([sent, removed.then(() => false)])) {
      const links = run.nodes.map(({ host }) => run.world.network.link(host, 'operator'));
      for (const link of links) link.cut();
      await run.sleep(200);
      await whileDown(run.nodes, (one) => one.kill(), nothing);
      await run.sleep(2000);
      for (const link of links) link.restore();
    }
    if ((await removed) === 'refused') return;
    const { om, scm } = (await readStatus(run)) ?? {};
    if ([...(om?.members ?? []), ...(scm?.members ?? [])].some((one) => one.id === id)) {
      run.fail('one history', `${machine.host} was removed, and is still a member`);
    }
  });
}

export const UNTIMELY_WORK: readonly Fault[] = [
  { name: 'freeze at a deletion', weight: 4, run: freezeAtDeletion },
  { name: 'repair after a start', weight: 3, run: repairAfterStart },
  { name: 'return of a disk during a repair', weight: 4, run: returnInRepair },
  { name: 'restart during a removal', weight: 3, run: restartInRemoval },
];
