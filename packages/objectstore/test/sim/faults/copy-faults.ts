/** Drives that go back to an image, and faults within a write or a change of roster (O-83). */
import { pick } from '../scenario.js';
import type { Machine } from '../world/machine.js';
import { currentPlaces } from '../world/places.js';
import type { Volume } from '../world/volume.js';
import { remount } from './disk-faults.js';
import { breaking, drivesOf, serves } from './drive-faults.js';
import { parityOf } from './drive-losses.js';
import { anyEnd, type Fault, type FaultContext, mishandling, whileDown } from './fault.js';
import { atStep } from './steps.js';

const PULLED = 'is pulled, and put back';
/** The drives without a copy learn of a write within a second, and need some fsyncs for that. */
const KNOWN_WITHIN_MS = 2000;
const RECORD = /^(create|write|sync|rename) .*\/mirror\.json/;

/** The drives with a current copy, if the node is alone, healthy, and has several. */
async function copiesOfSoleNode(context: FaultContext): Promise<Volume[]> {
  const { run, random, machine } = context;
  if (run.machines.length > 1 || !(await context.alone()) || parityOf(run) === 0) return [];
  if (machine.isDoomed || machine.blockVolumes.length < run.scenario.disks) return [];
  const copies = currentPlaces(machine).map(({ volume }) => volume);
  const drives = drivesOf(machine);
  const isFit = copies.length > 1 && copies.every((one) => drives.includes(one));
  return isFit ? random.shuffle(copies) : [];
}

/** Takes a snapshot of a drive now. The result puts it back, on a machine that is down. */
function snapshotOf({ run, machine, tell }: FaultContext, volume: Volume): () => void {
  const image = volume.image();
  return () => {
    tell(`${volume.name} goes back to an earlier image`);
    run.tolerance.harm(machine, [volume], () => volume.restore(image));
    volume.hasLostMetadata = true;
    machine.mayLeak = true;
    machine.hasLackedDisk = true;
  };
}

/** Boots a machine that is held down while these drives are away. Resolves to whether it served. */
async function bootWithout(context: FaultContext, late: readonly Volume[]): Promise<boolean> {
  const { run, machine } = context;
  let isReady = false;
  await breaking(context, [late, PULLED], 0, async () => {
    machine.release();
    isReady = await run.until(() => machine.isReady, 2500);
  });
  remount(run, machine);
  return isReady;
}

/**
 * One drive goes back within a run, and any other copies are mounted late. The drives have had time
 * to record that the image is outdated, so nothing is excused.
 */
async function putBackImage(context: FaultContext): Promise<void> {
  const { run, random, machine } = context;
  const [volume, ...others] = await copiesOfSoleNode(context);
  if (volume === undefined) return;
  await mishandling([machine], async () => {
    const putBack = snapshotOf(context, volume);
    if (!(await serves(run))) return;
    const isStopped = random.chance(50);
    if (!isStopped) await run.sleep(KNOWN_WITHIN_MS);
    machine.hold();
    await (isStopped ? machine.stop() : anyEnd(random)(machine));
    putBack();
    const late = others.slice(0, pick(random, [0, 1, others.length, others.length]));
    if ((await bootWithout(context, late)) && late.length === others.length) {
      run.fail('metadata copies', `${machine.host} serves from the image on ${volume.name}`);
    }
    await run.until(() => machine.isReady, 15_000);
  });
}

/**
 * The same with an image from the moment before a crash, which nothing can tell from the drive. The
 * node may serve from it, but must keep and report the copies that have the last writes.
 */
async function putBackRecentImage(context: FaultContext): Promise<void> {
  const { run, machine } = context;
  const [volume, ...late] = await copiesOfSoleNode(context);
  if (volume === undefined) return;
  await mishandling([machine], async () => {
    const copiedAtMs = run.nowMs;
    const putBack = snapshotOf(context, volume);
    if (!(await serves(run))) return;
    machine.hold();
    machine.kill();
    run.tolerance.rollBack(copiedAtMs);
    run.tolerance.damage(machine);
    putBack();
    run.emit((observer) => observer.onRestore?.(machine));
    const records = late.map((one) => recordsOn(one).at(0)?.[1]);
    if (!(await bootWithout(context, late))) return;
    run.reach('served from a recent image');
    await run.sleep(6000);
    const erased = late.find((one, n) => !recordsOn(one).some(([, file]) => file === records[n]));
    if (erased === undefined) return;
    run.fail('metadata copies', `the copy on ${erased.name} had later writes, and is erased`);
  });
}

/** The files `node.json` of the copies on a drive. That of the copy in use comes first. */
function recordsOn({ tree }: Volume) {
  const isRecord = (path: string) => /^(\/metadata)?(\/copy\.[\w-]+)?\/node\.json$/.test(path);
  return [...tree.files(tree.folder(''), '')]
    .filter(([path]) => isRecord(path))
    .sort(([a], [b]) => a.length - b.length);
}

/** What happens at a step of the change. Nothing is destroyed, so nothing is excused. */
async function strike(context: FaultContext, machine: Machine): Promise<void> {
  const { run, random, tell } = context;
  const use = await atStep(context, machine, RECORD, 8 * machine.copies.length + 8);
  if (use === undefined) return;
  tell(`a change of roster is hit at "${use.operation} ${use.path}"`);
  const drives = random.shuffle(drivesOf(machine));
  const away = drives.slice(0, random.below(drives.length));
  const ends = random.chance(70);
  await breaking(context, [away, PULLED], 0, async () => {
    if (ends) await whileDown([machine], anyEnd(random), () => undefined);
    await run.sleep(pick(random, [30, 1500, 2500]));
    if (machine.isReady) await serves(run);
  });
  remount(run, machine);
}

/** A roster changes when a node starts, when a copy fails, and when that copy is made anew. */
async function hitRosterChange(context: FaultContext): Promise<void> {
  const { run, random, machine } = context;
  const [volume] = await copiesOfSoleNode(context);
  if (volume === undefined) return;
  await mishandling([machine], async () => {
    for (const cause of random.shuffle(['start', 'failure', 'return'])) {
      if (cause === 'start') await whileDown([machine], anyEnd(random), () => undefined);
      const failure = async (): Promise<void> => {
        const way = 'fails with an unusual error';
        if (cause !== 'start') await breaking(context, [[volume], way], 0, () => run.sleep(700));
      };
      if (cause === 'return') await failure().then(() => strike(context, machine));
      else await Promise.all([strike(context, machine), failure()]);
      await run.until(() => machine.isReady, 5000);
    }
  });
}

/** The node ends while one copy may have a batch or a log entry that another lacks. */
async function crashInWrite(context: FaultContext): Promise<void> {
  const { random, machine, tell } = context;
  if (machine.copies.length < 2) return;
  const step = pick(random, [/^write .*\/om\/raft\//, /^(write|sync) .*\/(db|index)\/head$/]);
  const use = await atStep(context, machine, step, 6);
  if (use === undefined) return;
  tell(`${machine.host} ends at "${use.operation} ${use.path}"`);
  if (random.chance(50)) machine.kill();
  else machine.losePower();
}

/** For a single node that has several copies of its metadata. */
export const COPY_FAULTS: readonly Fault[] = [
  { name: 'image of a drive', weight: 8, run: putBackImage },
  { name: 'recent image of a drive', weight: 3, run: putBackRecentImage },
  { name: 'fault in a change of roster', weight: 10, run: hitRosterChange },
  { name: 'crash in a mirrored write', weight: 6, run: crashInWrite },
];
