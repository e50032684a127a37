/** The faults that only runs with a code have. */

import { posix } from 'node:path';
import type { Redundancy } from '#src/model/redundancy.js';
import { repair, setRedundancy, writeOff } from '../operator.js';
import { pick } from '../scenario.js';
import { trailersIn } from '../workload/trailers.js';
import { DISK_PATHS } from '../world/machine.js';
import { remount } from './disk-faults.js';
import { type Fault, type FaultContext, mishandling, whileDown } from './fault.js';
import { atCall, atCommand, atStep } from './steps.js';

/** The store refuses those that its nodes or disks cannot hold. */
const POLICIES: readonly Redundancy[] = [
  'replicas',
  'replicas',
  'rs-2-1',
  'rs-2-1',
  'rs-3-1',
  'rs-2-2',
  'rs-3-2',
  'mirror-2',
];

async function changePolicy({ run, random, tell }: FaultContext): Promise<void> {
  tell('the redundancy policy changes');
  await setRedundancy(run, pick(random, POLICIES));
}

/** A disk misses a conversion, and then has the last bytes of blocks in a retired form (O-29). */
async function missConversion(context: FaultContext): Promise<void> {
  const { run, machine, tell } = context;
  const [away, lost] = DISK_PATHS;
  const hasDisks = DISK_PATHS.every((path) => machine.flags.disks?.includes(path));
  if (!hasDisks || !(await context.alone())) return;
  const restart = async (meanwhile: () => void): Promise<void> => {
    await whileDown([machine], (one) => one.stop(), meanwhile);
    await run.until(() => machine.isReady, 3000);
  };
  await mishandling([machine], async () => {
    tell(`${away} of ${machine.host} misses a change of policy, and returns as ${lost} dies`);
    await restart(() => {
      machine.mounts.delete(away);
      machine.hasLackedDisk = true;
    });
    await run.sleep(2000);
    await changePolicy(context);
    await run.sleep(5000);
    await restart(() => {
      remount(run, machine);
      const [volume] = machine.locate(lost);
      run.tolerance.harm(machine, [volume], () => volume.wipe());
    });
    for (const path of DISK_PATHS) await writeOff(run, machine.address, path);
    await repair(run);
  });
}

/** A new form rots unread between its build and the retirement of the former one (O-56). */
async function rotNew(context: FaultContext, form: 'shard' | 'replica'): Promise<void> {
  const { run, random, machine, tell } = context;
  const isShard = (manifest: string): boolean =>
    run.ledger.shards.has(Number(posix.basename(posix.dirname(manifest))));
  let path: string | undefined;
  do path = (await atStep(context, machine, /^rename .*\/manifest/, 1))?.path;
  while (path !== undefined && form === 'replica' && isShard(path));
  const volume = machine.blockVolumes.find(({ tree }) => path && tree.find(posix.dirname(path)));
  if (path === undefined || volume === undefined) return;
  const files = volume.blockFiles.filter(
    ([name, file]) =>
      name.startsWith(`${posix.dirname(path)}/`) &&
      /\.(pack|block)$/.test(name) &&
      file.sizeBytes > 0,
  );
  for (const [name, file] of files) {
    tell(`the last bit of ${volume.name}${name} flips`);
    run.tolerance.harm(
      machine,
      [volume],
      () => file.rot(file.sizeBytes - 1, random.below(8)),
      true,
    );
  }
}

/** Trailers are too short for a flip at a random position to hit one (O-50d). */
async function flipInTrailer({ run, random, machine, tell }: FaultContext): Promise<void> {
  const all = machine.blockVolumes.flatMap((volume) =>
    volume.blockFiles.flatMap(([path, file]) =>
      trailersIn(file.content).map((trailer) => ({ volume, path, file, ...trailer })),
    ),
  );
  if (all.length === 0) return;
  const { volume, path, file, localId, start, end } = pick(random, all);
  tell(`a bit flips in the trailer of block ${localId} in ${volume.name}${path}`);
  const flip = () => file.rot(start + random.below(end - start), random.below(8));
  run.tolerance.harm(machine, [volume], flip, true);
}

/**
 * A node ends while pieces lack their rows. Then it may end again in their recovery, or go on
 * without a disk, which returns after further deletions (O-52d, O-52e).
 */
async function crashAfterTrailer(context: FaultContext): Promise<void> {
  const { run, random, machine, durationMs, tell } = context;
  const ofShard = /^write\w* .*\/containers\/\d+\/\d+\.(pack|block)$/;
  const end = (one: Machine) => (random.chance(70) ? one.losePower() : one.kill());
  if (!(await atStep(context, machine, ofShard, 12))) return;
  if (random.chance(70)) await atCall(context, 'commitKey', 'answered');
  const mounted = machine.flags.disks?.filter((one) => machine.mounts.has(one)) ?? [];
  const away = random.chance(50) ? random.pick(mounted) : undefined;
  await mishandling([machine], async () => {
    tell(`${machine.host} ends just after a piece${away ? `, and starts without ${away}` : ''}`);
    await whileDown([machine], end, () => {
      if (away === undefined) return;
      machine.mounts.delete(away);
      machine.root.tree.remove(away);
      machine.hasLackedDisk = true;
    });
    if (away !== undefined) await run.during(durationMs);
    else if (!(await atStep(context, machine, ofShard, 3))) return;
    await whileDown([machine], end, () => away && remount(run, machine));
  });
}

/** The power fails at one step of a build. */
async function crashInBuild(context: FaultContext): Promise<void> {
  const { random, machine, tell } = context;
  const step = pick(random, [
    /\/manifest/,
    /\.block\.new$/,
    /^mkdir .*\/containers\//,
    /^remove .*\/containers\//,
  ]);
  if (!(await atStep(context, machine, step, 2))) return;
  tell(`${machine.host} loses its power at ${step}`);
  await whileDown(
    [machine],
    (one) => one.losePower(),
    () => undefined,
  );
}

/** The new replicas rot before the shards are retired, which then have the only copies (O-55b). */
async function rotNewReplicas(context: FaultContext): Promise<void> {
  context.tell('the policy returns to replicas');
  if (await setRedundancy(context.run, 'replicas')) await rotNew(context, 'replica');
}

/** A node loses its way to the sources between the command for a build and their lists (O-54). */
async function isolateBuilder(context: FaultContext): Promise<void> {
  const { run, random, tell } = context;
  const builder = await atCommand(context, (command) => {
    if (command.kind !== 'buildContainer') return false;
    return command.sources.replicas.length === 0 || random.chance(20);
  });
  if (builder === undefined) return;
  tell(`the other nodes are killed as ${builder.host} begins a build`);
  const others = run.nodes.filter((other) => other !== builder);
  await whileDown(
    others,
    (one) => one.kill(),
    () => run.during(1000),
  );
}

export const CODING_FAULTS: readonly Fault[] = [
  { name: 'redundancy policy', weight: 6, run: changePolicy },
  { name: 'flipped bit in a new shard', weight: 2, run: (context) => rotNew(context, 'shard') },
  { name: 'flipped bit in a trailer', weight: 3, run: flipInTrailer },
  { name: 'crash after a trailer', weight: 5, run: crashAfterTrailer },
  { name: 'crash in a build', weight: 2, run: crashInBuild },
  { name: 'flipped bit in a new replica', weight: 2, run: rotNewReplicas },
  { name: 'lost sources of a build', weight: 2, run: isolateBuilder },
  { name: 'disk that misses a conversion', weight: 2, run: missConversion },
];
