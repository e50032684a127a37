/** Faults that are timed to the writes, the compaction and the repair of packs. */
import { posix } from 'node:path';
import { SimInode } from 'kontiki/internal/simulator';
import { RECORD_HEADER_BYTES, recordsIn } from '#src/datanode/storage/pack-records.js';
import { pick } from '../scenario.js';
import { PACK_BYTES } from '../settings.js';
import { HOME } from '../world/machine.js';
import type { Volume } from '../world/volume.js';
import { failing, flipBits } from './disk-faults.js';
import { anyEnd, type Fault, type FaultContext, mishandling, whileDown } from './fault.js';
import { atStep } from './steps.js';

const nothing = (): void => undefined;
const PACK_WRITE = /^write .*\.pack$/;

interface Pack {
  readonly volume: Volume;
  readonly path: string;
  readonly file: SimInode;
}

/** Resolves just after a write to a pack. Compaction and repairs write records without a log. */
export async function atWrite(
  context: FaultContext,
  writer: 'log' | 'other',
): Promise<Pack | undefined> {
  const { run, machine } = context;
  for (const endMs = run.nowMs + 8000; run.nowMs < endMs && !run.isHealing; ) {
    const { path } = (await atStep(context, machine, PACK_WRITE, 1)) ?? {};
    const volume = machine.blockVolumes.find(({ tree }) => path && tree.find(path));
    const file = path && volume?.tree.find(path);
    if (!path || volume === undefined || !(file instanceof SimInode)) continue;
    const last = [...recordsIn(Buffer.from(file.content), [0, 0])].at(-1);
    if (last && last.index > 0 === (writer === 'log')) return { volume, path, file };
  }
  return undefined;
}

/** The node has the pack open, and its writes go on succeeding. */
async function deleteOpenPack(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  const writer = pick(random, ['log', 'other'] as const);
  const { volume, path, file } = (await atWrite(context, writer)) ?? {};
  if (writer === 'log') await run.sleep(random.between(0, 100));
  if (volume === undefined || path === undefined || !volume.tree.find(path)) return;
  tell(`${volume.name}${path} is deleted while it is open`);
  const remove = (): void => {
    volume.deletedPaths.add(path);
    volume.tree.remove(path);
    volume.tree.sync(volume.tree.folder(posix.dirname(path)));
  };
  run.tolerance.harm(machine, [volume], remove, true);
  // Unlike a flipped bit, a node can see this for as long as the pack takes its appends.
  for (const { twinRottedAtMs } of (file?.sizeBytes ?? 0) < PACK_BYTES ? run.ledger.needed : []) {
    if (twinRottedAtMs.get(machine) === run.nowMs && writer === 'other')
      twinRottedAtMs.delete(machine);
  }
}

/** The next start must find the records that the index lacks, behind one with a bad header. */
async function rotHeader(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  const { volume, path, file } = (await atWrite(context, 'log')) ?? {};
  if (volume === undefined || file === undefined) return;
  await run.sleep(random.between(10, 200));
  await whileDown(
    [machine],
    (one) => one.kill(),
    () => {
      const [, start] = [...recordsIn(Buffer.from(file.content), [0, 0])].at(-1)?.position ?? [];
      if (start === undefined) return;
      const position = start + random.below(RECORD_HEADER_BYTES);
      tell(`${machine.host} is killed, and a bit flips at ${position} of ${volume.name}${path}`);
      run.tolerance.harm(machine, [volume], () => file.rot(position, random.below(8)), true);
    },
  );
}

/** A disk fails before the copies of a compaction are fsynced, and works again after a restart. */
async function failAfterCopies(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  const { volume } = (await atWrite(context, 'other')) ?? {};
  if (volume === undefined || volume === machine.home) return;
  const [delay, spared] = [{ us: pick(random, [0, 1_500_000]) }, pick(random, [/^$/, /\.pack$/])];
  await mishandling([machine], async () => {
    tell(`${volume.name} fails during a compaction, and all nodes are restarted`);
    volume.slowUs.add(delay);
    await failing({ ...context, durationMs: 3500 }, volume, ({ operation, path }) =>
      path === '/disk.json' ||
      (operation === 'sync' && path.includes('/containers/') && !spared.test(path))
        ? 'EIO'
        : undefined,
    );
    volume.slowUs.delete(delay);
    await whileDown(run.nodes, (one) => one.kill(), nothing);
  });
}

/** The replicas of a node that is away fall behind and rot. It may die in their repair. */
async function rotWhileAway(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  if (run.nodes.length < 3) return;
  tell(`${machine.host} is down for long, and its blocks rot meanwhile`);
  await whileDown([machine], anyEnd(random), async () => {
    flipBits(context, machine, 6);
    await run.during(4500);
  });
  if (!(await atWrite(context, 'other'))) return;
  tell(`${machine.host} is killed in a repair`);
  await whileDown([machine], (one) => one.kill(), nothing);
}

/** All logs of pipelines are gone at a start, just when a container is due for compaction. */
async function loseLogsInCompaction(context: FaultContext): Promise<void> {
  const { run, machine, tell } = context;
  if (!(await atWrite(context, 'other'))) return;
  await mishandling([machine], async () => {
    if (!machine.isReady || !run.tolerance.canSpare(machine)) return;
    tell(`all nodes are killed, and ${machine.host} loses the logs of its pipelines`);
    run.tolerance.damage(machine);
    await whileDown(
      run.nodes,
      (one) => one.kill(),
      () => machine.delete(`${HOME}/datanode/raft`),
    );
  });
}

export const PACK_FAULTS: readonly Fault[] = [
  { name: 'deleted pack that is open', weight: 4, run: deleteOpenPack },
  { name: 'flipped bit in a new header', weight: 3, run: rotHeader },
  { name: 'failed disk in a compaction', weight: 4, run: failAfterCopies },
  { name: 'flipped bits on a node that is away', weight: 5, run: rotWhileAway },
  { name: 'lost logs in a compaction', weight: 3, run: loseLogsInCompaction },
];
