/** Drives that hang, turn read-only, die or are pulled, with whatever metadata is on them. */

import type { DiskFaults } from 'kontiki/internal/simulator';
import { declareDrivesLost } from '../lost-drives.js';
import type { Run } from '../run.js';
import { pick } from '../scenario.js';
import { FLAT } from '../workload/buckets.js';
import { command } from '../workload/client.js';
import { storeEndpoint } from '../workload/endpoints.js';
import { FAILED } from '../workload/history.js';
import { ONCE } from '../workload/operations.js';
import type { Machine } from '../world/machine.js';
import { currentPlaces, outlasts } from '../world/places.js';
import { CHANGES, type Volume } from '../world/volume.js';
import { remount } from './disk-faults.js';
import { destroyDrive, parityOf } from './drive-losses.js';
import { anyEnd, type Fault, type FaultContext, mishandling, whileDown } from './fault.js';
import { mountForeignDrives } from './late-mounts.js';

/** The guarantee's minute, with the simulator's shorter deadlines. */
const SERVES_WITHIN_MS = 15_000;

/** Breaks a drive for so long, and returns what ends that. */
type Failure = (context: FaultContext, volume: Volume, forMs: number) => () => void;

function refusing(volume: Volume, fault: DiskFaults): () => void {
  volume.faults.add(fault);
  return () => volume.faults.delete(fault);
}

const FAILURES: Readonly<Record<string, Failure>> = {
  hangs({ run }, volume, forMs) {
    volume.hungUntilMs = run.nowMs + forMs;
    volume.isHarmed = true;
    volume.hasFailed = true;
    return () => undefined;
  },
  'turns read-only'(_context, volume) {
    volume.isReadOnly = true;
    volume.isHarmed = true;
    const end = refusing(volume, ({ operation }) =>
      CHANGES.test(operation) ? 'EROFS' : undefined,
    );
    return () => {
      volume.isReadOnly = false;
      end();
    };
  },
  'fails with an unusual error': (_context, volume) =>
    refusing(volume, ({ operation }) => (operation === 'sync' ? undefined : 'EUCLEAN')),
  'dies, and is replaced'({ run, machine }, volume) {
    const end = refusing(volume, () => 'EIO');
    return () => {
      if (destroyDrive(run, machine, volume)) volume.hasLostMetadata = true;
      end();
    };
  },
  'is pulled, and put back'({ run, machine }, volume) {
    const [point] = [...machine.mounts].find(([, one]) => one === volume) ?? [];
    const end = refusing(volume, () => 'ENODEV');
    machine.hasLackedDisk = true;
    volume.pulledAtMs = run.nowMs;
    for (const one of [volume, machine.root]) one.isHarmed = true;
    machine.root.hasFailed = true;
    if (point !== undefined) machine.mounts.delete(point);
    return () => {
      if (point !== undefined) machine.mounts.set(point, volume);
      end();
    };
  },
};

/** The directory's drive fails only where another has a copy, and holds blocks only if it may. */
export function drivesOf(machine: Machine): Volume[] {
  const mounted = [...machine.mounts.values()].filter((one) => machine.volumes.includes(one));
  const disks = mounted.filter((one) => one !== machine.home && machine.blockVolumes.includes(one));
  if (machine.directoryFlag === undefined) return disks;
  const isSpared = machine.copies.length > 1 && !machine.blockVolumes.includes(machine.home);
  return isSpared && mounted.includes(machine.home) ? [machine.home, ...disks] : disks;
}

export async function breaking(
  context: FaultContext,
  [volumes, way]: readonly [readonly Volume[], string | undefined],
  forMs: number,
  meanwhile: () => Promise<unknown>,
): Promise<void> {
  const { run, random, tell } = context;
  const ends = volumes.map((volume) => {
    const name = way ?? pick(random, Object.keys(FAILURES));
    tell(`${volume.name} ${name}`);
    volume.isBroken = true;
    return (FAILURES[name] as Failure)(context, volume, forMs);
  });
  await meanwhile();
  for (const end of ends) end();
  await run.until(() => volumes.every(({ hungUntilMs }) => run.nowMs >= hungUntilMs), forMs);
  for (const volume of volumes) volume.isBroken = false;
}

/** One drive of any node, among whatever other faults there are. */
function failDrive(context: FaultContext, way: string): Promise<void> {
  const { run, random, machine, durationMs } = context;
  const volume = random.pick(drivesOf(machine));
  if (volume === undefined) return Promise.resolve();
  // A drive that is replaced at once has its former self's files open for a moment.
  const forMs = 1500 + durationMs;
  return mishandling([machine], () =>
    breaking(context, [[volume], way], forMs, () => run.sleep(forMs)),
  );
}

/** Whether a new object can be written and read back. */
export async function serves(run: Run): Promise<boolean> {
  const { result } = await command(run, async (client) => {
    const endpoint = storeEndpoint(client);
    const key = `${FLAT}${ONCE}${run.history.written.size}`;
    const { value, bytes } = run.ledger.newContent([3000]);
    const put = () => endpoint.put(key, bytes).then(() => undefined);
    if ((await run.history.call('operator', [{ kind: 'put', key, value }], put)) === FAILED) return;
    return (await run.history.get('operator', key, () => endpoint.get(key))) === value;
  });
  return result === true;
}

/**
 * The guarantee itself: on a single node, as many drives as the policy survives fail at once, in
 * any way. The node serves again, and needs an operator only to start on half of its drives.
 * Nothing is excused, so the checks of every run show whether all that was acknowledged is there.
 */
async function failWithinPolicy(context: FaultContext): Promise<void> {
  const { run, random, machine } = context;
  if (run.machines.length > 1 || !(await context.alone())) return;
  const m = parityOf(run);
  if (m === 0) return;
  const drives = random.shuffle(drivesOf(machine));
  if (machine.blockVolumes.length < run.scenario.disks) return;
  const hasCopy = (volume: Volume): number =>
    Number(currentPlaces(machine).some((one) => one.volume === volume));
  if (random.chance(70)) drives.sort((a, b) => hasCopy(b) - hasCopy(a));
  await run.sleep(random.below(300));
  const watch = async (): Promise<void> => {
    await run.sleep(pick(random, [0, 3, 30, 300]));
    const isHalf = machine.directoryFlag === undefined && drives.length === 2 * m;
    const declare = () => isHalf && declareDrivesLost(run, machine);
    if (random.chance(40)) await whileDown([machine], anyEnd(random), declare);
    const endMs = run.nowMs + SERVES_WITHIN_MS;
    await run.sleep(1500);
    while (!(await serves(run))) {
      if (run.nowMs > endMs)
        return run.fail('availability', `${machine.host} does not serve again`);
      await run.sleep(300);
    }
    run.reach('served without its drives');
  };
  await mishandling([machine], () =>
    breaking(context, [drives.slice(0, m), undefined], SERVES_WITHIN_MS, watch),
  );
}

/**
 * Any drives are away in turn, while the node runs or as it boots, and often exactly those that it
 * has just run on. It may stop serving. Nothing is destroyed, so nothing is excused.
 */
async function failBeyondPolicy(context: FaultContext): Promise<void> {
  const { run, random, machine } = context;
  if (run.machines.length > 1 || !(await context.alone())) return;
  const drives = drivesOf(machine);
  if (drives.length < 2) return;
  const some = () => random.shuffle([...drives]).slice(0, 1 + random.below(drives.length - 1));
  await mishandling([machine], async () => {
    let away = some();
    for (let round = 0; round < 3; round++) {
      await breaking(context, [away, 'is pulled, and put back'], 0, async () => {
        if (round > 0) machine.release();
        await run.sleep(pick(random, [30, 1500, 2500]));
        if (machine.isReady) await serves(run);
        machine.hold();
        await anyEnd(random)(machine);
      });
      away = random.chance(60) ? drives.filter((one) => !away.includes(one)) : some();
    }
    remount(run, machine);
    machine.release();
  });
}

/** One copy of the metadata loses a bit or a file. The node must notice, also at a start. */
function damageCopy(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  const { volume, path = '' } = random.pick(currentPlaces(machine)) ?? {};
  if (volume === undefined || machine.copies.length < 2 || !outlasts(machine, [volume])) {
    return Promise.resolve();
  }
  const damage = (): void => {
    const isOwn = (name: string) => /^\/(node\.json|mirror\.json|om\/|scm\/|datanode\/)/.test(name);
    const files = [...volume.tree.files(volume.tree.folder(path), '')];
    const [name, file] =
      random.pick(files.filter(([one, { sizeBytes }]) => isOwn(one) && sizeBytes)) ?? [];
    if (name === undefined || file === undefined || !outlasts(machine, [volume])) return;
    volume.hasLostMetadata = true;
    volume.isBroken = true;
    const isFlipped = random.chance(60);
    tell(`${volume.name}${path}${name} ${isFlipped ? 'has a flipped bit' : 'is deleted'}`);
    if (isFlipped) file.rot(random.below(file.sizeBytes), random.below(8));
    else {
      volume.tree.remove(path + name);
      volume.tree.sync(volume.tree.folder((path + name).replace(/\/[^/]*$/, '')));
    }
  };
  return mishandling([machine], async () => {
    if (!(await context.alone())) return;
    const isEarly = random.chance(40);
    if (isEarly) damage();
    await run.sleep(isEarly ? random.below(2000) : 0);
    await whileDown([machine], anyEnd(random), () => isEarly || damage());
    if (!(await run.until(() => machine.isReady, SERVES_WITHIN_MS))) {
      run.fail('availability', `${machine.host} does not start from its intact copy`);
    }
    volume.isBroken = false;
  });
}

const one = (way: string) => (context: FaultContext) => failDrive(context, way);

export const DRIVE_FAULTS: readonly Fault[] = [
  { name: 'hung drive', weight: 6, run: one('hangs') },
  { name: 'read-only drive', weight: 5, run: one('turns read-only') },
  { name: 'drive with unusual errors', weight: 3, run: one('fails with an unusual error') },
  { name: 'dead drive', weight: 4, run: one('dies, and is replaced') },
  { name: 'pulled drive', weight: 5, run: one('is pulled, and put back') },
  { name: 'drives of another store', weight: 5, run: mountForeignDrives },
];

/** For a node that has several copies of its metadata. */
export const MIRROR_FAULTS: readonly Fault[] = [
  { name: 'drives within the policy', weight: 12, run: failWithinPolicy },
  { name: 'drives beyond the policy', weight: 12, run: failBeyondPolicy },
  { name: 'damaged copy of the metadata', weight: 6, run: damageCopy },
];
