/**
 * Sectors go bad in the metadata of a single node and in its backups, often in every copy of one
 * database. Each is chosen so that every row stays readable somewhere, so nothing is excused.
 * The other files of one drive are hit too; see `drive-sectors.ts`.
 */
import type { SimInode } from 'kontiki/internal/simulator';
import { FLUSHES } from '#src/db/flushes.js';
import { messageOf } from '#src/model/errors.js';
import { restoreNode } from '#src/node/recovery/restore.js';
import {
  areReadable,
  DATABASES,
  type Folder,
  folderAt,
  type Name,
  rowsBeforeDamage,
  rowsIn,
  type States,
} from '../invariants/readable-rows.js';
import { noteFrozen, restoreRequest } from '../operator.js';
import { pick } from '../scenario.js';
import { BAD_SECTORS } from '../settings.js';
import { command } from '../workload/client.js';
import { SECTOR_BYTES, spoilSector, withBadSector } from '../world/bad-sectors.js';
import { currentPlaces } from '../world/places.js';
import type { Volume } from '../world/volume.js';
import { spareDrive, spoilPacksAndManifests, spoilRecord } from './drive-sectors.js';
import { anyEnd, type Fault, type FaultContext, mishandling } from './fault.js';

const READY_WITHIN_MS = 20_000;
const ATTEMPTS = 12;
const NAMES = Object.keys(DATABASES) as Name[];

type Place = { readonly volume: Volume; readonly path: string };

class Damage {
  readonly #context: FaultContext;
  readonly #copies: readonly Place[];
  readonly #backups: readonly Place[];
  readonly #spoiled = new Set<SimInode>();
  /** For each state of each database: its rows, and the copies that have its last batch. */
  readonly #latest;

  constructor(context: FaultContext) {
    const { machine } = context;
    this.#context = context;
    this.#copies = currentPlaces(machine);
    this.#backups = machine.blockPaths.flatMap((disk) => {
      const [volume, path] = machine.locate(`${disk}/backups`);
      const names = volume.tree.find(path) ? [...volume.tree.folder(path).entries.keys()] : [];
      const whole = names.filter((name) => name.endsWith('.backup'));
      return whole.map((name) => ({ volume, path: `${path}/${name}` }));
    });
    const all = NAMES.map((name) => ({
      name,
      written: this.#latestOf(name, 'written'),
      committed: this.#latestOf(name, 'committed'),
    }));
    this.#latest = all.flatMap((one) => [one.written, one.committed]);
    const statesOf = ({ name, written, committed }: (typeof all)[number]) =>
      [name, { written: written.rows, committed: committed.rows }] as const;
    rowsBeforeDamage.set(machine, new Map(all.map(statesOf)));
  }

  /** One sector in each copy of a database, as far as its rows can spare that. */
  hitEachCopy(name: Name): void {
    for (const { volume, path } of this.#copies) {
      this.#hit({ volume, path: `${path}/${DATABASES[name]}` });
    }
  }

  hitAnyFile(): void {
    const { random } = this.#context;
    this.#hit(pick(random, random.chance(60) ? this.#copies : [...this.#backups, ...this.#copies]));
  }

  #latestOf(name: Name, batches: keyof States) {
    const states = this.#copies.map(({ volume, path }) => {
      const folder = folderAt(volume, `${path}/${DATABASES[name]}`);
      const rows = rowsIn(folder, batches);
      return {
        folder,
        rows,
        flush: rows.find(([key]) => key.startsWith(FLUSHES.prefix))?.[0] ?? '',
      };
    });
    const { rows, flush } = states.reduce((a, b) => (b.flush > a.flush ? b : a));
    const folders = states.filter((one) => one.flush === flush).map((one) => one.folder);
    return { name, rows, folders };
  }

  #hit({ volume, path }: Place): void {
    const { random, tell } = this.#context;
    const node = volume.tree.find(path);
    const all =
      path.endsWith('.backup') && !('entries' in (node ?? {}))
        ? [[path, node as SimInode] as const]
        : [...volume.tree.files(volume.tree.folder(path), path)];
    const isOwn = (name: string): boolean =>
      /\.backup|(^|\/metadata)\/(node\.json$|(om|scm|datanode)\/)/.test(name) &&
      !/\/checkpoint\/|\.corrupt-|\.lock$/.test(name) &&
      (path.endsWith('.backup') || !name.includes('.backup'));
    const files = all.filter(([name, file]) => isOwn(name) && file.sizeBytes > 0);
    for (let attempt = 0; attempt < ATTEMPTS && files.length > 0; attempt++) {
      const [name, file] = pick(random, files);
      const used = file.content.findLastIndex((byte) => byte !== 0) + 1;
      const at = SECTOR_BYTES * random.below(Math.max(1, Math.ceil(used / SECTOR_BYTES)));
      if (!this.#isSpared(file, at)) continue;
      const givesErrors = random.chance(50);
      tell(`${volume.name}${name} has a sector at ${at} that ${givesErrors ? 'fails' : 'is zero'}`);
      spoilSector(file, at, givesErrors);
      this.#spoiled.add(file);
      volume.hasLostMetadata = true;
      volume.isHarmed = true;
      return;
    }
  }

  /** Whether all that was acknowledged stays readable if this sector is lost too. */
  #isSpared(file: SimInode, at: number): boolean {
    const isIntact = (one: SimInode | undefined) => one && one !== file && !this.#spoiled.has(one);
    const contentOf = (one: SimInode): Buffer =>
      one === file ? withBadSector(file, at) : Buffer.from(one.content);
    // Without the rows or their checksums, nothing says which version of a row is the last.
    const hasOneHalf = (folder: Folder): boolean =>
      [true, false].some((isWitness) =>
        [...folder].every(
          ([name, one]) => name.includes('.witness') !== isWitness || isIntact(one),
        ),
      );
    const hasRows = this.#latest.every(({ name, rows, folders }) => {
      const all = [
        ...this.#copies.map(({ volume, path }) => folderAt(volume, `${path}/${DATABASES[name]}`)),
        ...this.#backups.map(({ volume, path }) => folderAt(volume, `${path}/${name}`)),
      ];
      return folders.some(hasOneHalf) && areReadable(rows, all, contentOf);
    });
    return hasRows && this.#hasOtherFiles(isIntact);
  }

  /** Some copy has each segment of the OM's and the SCM's log, and all of the other files. */
  #hasOtherFiles(isIntact: (file: SimInode | undefined) => unknown): boolean {
    const unitOf = (name: string): string =>
      /^\/(om|scm)\/raft\/.*\/log_/.test(name)
        ? name
        : (/^\/\w+\/raft\/[^/]+/.exec(name)?.[0] ?? name);
    const damaged = this.#copies.map(({ volume, path }) =>
      [...volume.tree.files(volume.tree.folder(path), '')]
        .filter(([name, file]) => !/\/(db|index|blocks)\//.test(name) && !isIntact(file))
        .map(([name]) => unitOf(name)),
    );
    return !damaged[0]?.some((unit) => damaged.every((units) => units.includes(unit)));
  }
}

/** Runs `restore --yes`, which must keep every entry that the node had applied. */
async function restore({ run, machine, tell }: FaultContext): Promise<void> {
  run.operator.hasRestored = true;
  run.emit((observer) => observer.onRestoreCommand?.(machine, 'member'));
  const outcome = await machine.command((one) => restoreNode(one, restoreRequest(machine)));
  const { result, error } = outcome ?? {};
  if (error !== undefined) return run.fail('readable rows', `\`restore\` fails: ${error.message}`);
  tell(`the operator runs restore: ${result?.action}; ${result?.warnings.join('; ')}`);
  if (result?.action !== 'new-cluster') return;
  run.reach('damaged store restored');
  run.tolerance.undoSince(run.nowMs);
  const records = [machine.metadata, ...machine.blockPaths.map((disk) => `${disk}/metadata`)];
  for (const path of [machine.directory, ...records]) {
    const id = /"cluster": \{\s*"id": "([^"]+)"/.exec(
      machine.textOf(`${path}/node.json`) ?? '',
    )?.[1];
    if (id !== undefined && id !== run.clusterId) run.successorIds.add(id);
  }
  noteFrozen(run);
}

async function spoilSectors(context: FaultContext): Promise<void> {
  const { run, random, machine, durationMs } = context;
  if (run.machines.length > 1 || machine.isDoomed || !(await context.alone())) return;
  if (machine.volumes.some((one) => one.hasLostMetadata || one.isUnreliable)) return;
  for (let round = random.below(3); round >= 0; round--) {
    await command(run, ({ store }) => store.admin.backUpToDisks());
    await run.sleep(random.below(durationMs / 4 + 1));
  }
  await mishandling([machine], async () => {
    machine.hold();
    await anyEnd(random)(machine);
    await run.until(() => machine.hosts.size === 0, READY_WITHIN_MS);
    const starts = async (): Promise<boolean> => {
      machine.release();
      machine.hold();
      await run.until(() => machine.isReady || machine.process === undefined, READY_WITHIN_MS);
      if (!machine.isReady) machine.kill();
      return machine.isReady;
    };
    const drive = spareDrive(context);
    if (drive !== undefined) spoilPacksAndManifests(context, drive);
    const repairDrive = drive && random.chance(30) ? spoilRecord(context, drive) : undefined;
    if (repairDrive !== undefined) {
      if (!(await starts())) {
        const why = messageOf(machine.lastFailure);
        run.fail('readable rows', `one bad sector keeps ${machine.host} from starting: ${why}`);
      }
      await run.during(durationMs);
      repairDrive();
      return machine.release();
    }
    const damage = new Damage(context);
    // Only a restore that rebuilds the block index reads the packs.
    const isAimed = drive !== undefined && random.chance(60);
    for (const name of NAMES) {
      if ((isAimed && name === 'datanode') || random.chance(60)) damage.hitEachCopy(name);
    }
    for (let left = random.below(8); left > 0; left--) damage.hitAnyFile();
    if (isAimed || random.chance(40) || !(await starts())) {
      await restore(context);
      if (!(await starts())) {
        const why = messageOf(machine.lastFailure);
        run.fail('readable rows', `${machine.host} does not start after \`restore\`: ${why}`);
      }
    }
    machine.release();
  });
}

export const SECTOR_FAULTS: readonly Fault[] = [
  { name: BAD_SECTORS, weight: 1, run: spoilSectors },
];
