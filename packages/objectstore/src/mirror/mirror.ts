/**
 * The metadata of a node on several of its drives: its identity, its Raft logs and its databases.
 *
 * Each *copy* is a whole node's directory with databases of its own. It gets every change before
 * that change is acknowledged. The roles see one directory, through `fileSystem` and `engine`. So a
 * drive that fails costs no restart and no replay, however large the store is. A node with a single
 * copy runs the same code. `roster.ts` defines the other terms.
 *
 * The invariants, of which `invariants.ts` asserts the first five:
 *
 * 1. When a change is acknowledged, every copy that the stored roster names has that change.
 * 2. A roster names at least one copy, and has a higher generation than every earlier roster.
 * 3. A roster is stored only after each of its copies has stored its announcement.
 * 4. A roster is stored only after its announcement is durable on a quorum of the previous roster,
 *    and on a quorum of every roster that was announced since.
 * 5. The files of a copy are moved or removed only after its mirror record has ceased to claim it,
 *    except when the copy is set aside.
 * 6. A whole copy is removed only after a verified successor is in use, and never if it may have a
 *    change that the current copies lack.
 *
 * By 4, a startup that finds a quorum finds the latest roster. By 3 and the progress counter, it
 * tells the copies of that roster from older images of them. By 1 and 5, each of those copies has
 * every acknowledged change.
 *
 * | file | job |
 * |---|---|
 * | `survey.ts`, `startup-decision.ts` | find the current copies at startup |
 * | `reconcile.ts` | makes their files equal |
 * | `copies.ts` | runs each operation in all copies, drops those that fail, and stores rosters |
 * | `quorum.ts` | says which drives may store a roster, and which may start the node |
 * | `first-copies.ts`, `upkeep.ts`, `new-copy.ts` | make the copies of a new or a running node |
 * | `outdated-copy.ts`, `absences.ts` | keep the copies that may still be needed |
 * | `mirrored-rows.ts`, `copy-engine.ts` | run the databases of each copy in its own process |
 * | `ballast.ts` | keeps space for the day on which the drives are full |
 */
import type { Logger, Runtime } from 'kontiki';
import { isWithin } from 'kontiki/internal';
import { within } from '../common/time.js';
import type { DatabaseEngine } from '../db/engine/types.js';
import { routedFileSystem } from '../drive/file-systems.js';
import { problemOf } from '../model/errors.js';
import type { StoreFileSystem } from '../rpc/file-system.js';
import { absencesAfter } from './absences.js';
import { Copies } from './copies.js';
import { divergenceText, type FormerCopy, formerCopiesIn } from './former-copies.js';
import { MirroredFileSystem } from './mirrored-files.js';
import { mirroredEngine } from './mirrored-rows.js';
import type { Place } from './place.js';
import { Places, type PlacesOptions } from './places.js';
import { reconcile } from './reconcile.js';
import { isOfCopy } from './roster.js';
import { drivesMissing } from './startup-errors.js';
import { type Survey, type SurveyRequest, survey } from './survey.js';
import { isMirrored } from './trees.js';

export interface MirrorOptions
  extends PlacesOptions,
    Pick<SurveyRequest, 'identify' | 'isForced' | 'formerId' | 'needsFolders'> {
  /** The metadata folders of an earlier attempt to start, whose queues are used again. */
  readonly places?: Places;
  /** Called when the last copy, or the quorum, is lost. */
  onFailure(error: Error): void;
}

const GONE_BACK = 'its drive has gone back to an earlier image';
/** How long a stop waits for the drives to record the last progress. */
const LAST_RECORD_MS = 3000;

export class Mirror {
  /** The directory as the roles name it: `--dir`, or else that of the first disk. */
  readonly root: string;
  readonly fileSystem: StoreFileSystem;
  readonly engine: DatabaseEngine;
  readonly places: Places;
  readonly copies: Copies;
  /** After a forced startup: why these drives could not start the node by themselves. */
  doubt: Survey['doubt'];
  /** The folders that the startup has left out, because their mirror records are corrupt. */
  readonly damaged: Survey['damaged'];
  /** The node's id, if an earlier first startup has ended before it stored anything. */
  readonly unfinishedId: string | undefined;
  readonly identify: SurveyRequest['identify'];
  readonly hasRecord: (place: Place) => Promise<boolean>;
  readonly #runtime: Runtime;

  private constructor(options: MirrorOptions, places: Places, copies: Copies, found: Survey) {
    const { platform, disks, identify } = options;
    const root = (places.directory ?? places.ofDisk(disks[0] as string)).path;
    const mirrored = new MirroredFileSystem(copies, root);
    const isMetadata = (path: string): boolean => {
      if (!isWithin(path, root)) return false;
      const [name = ''] = path.slice(root.length + 1).split('/', 1);
      return name === '' || isMirrored(name.replace(/\.former-\d+$/, ''));
    };
    // Raft fsyncs the folders that lead to a new log. Each copy has done that for its own path,
    // and the drive of `root` may be gone.
    const above = { ...routedFileSystem(() => platform.fileSystem), syncDirectory: async () => {} };
    const choose = (path: string): StoreFileSystem => {
      if (isMetadata(path)) return mirrored;
      const isAbove = isWithin(root, path);
      return isAbove && copies.stamp !== undefined ? above : platform.fileSystem;
    };
    this.#runtime = platform.runtime;
    this.root = root;
    this.places = places;
    this.copies = copies;
    this.doubt = found.doubt;
    this.damaged = found.damaged;
    this.unfinishedId = found.unfinishedId;
    this.fileSystem = routedFileSystem(choose);
    this.engine = mirroredEngine(platform.copyEngine, copies, root);
    this.identify = identify;
    this.hasRecord = async (place) => (await identify(place)) !== undefined;
  }

  static async open(options: MirrorOptions): Promise<Mirror> {
    const { platform, logger, onFailure, isForced, places = new Places(options) } = options;
    await places.reset();
    const { directory, disks } = places;
    try {
      const found = await survey({
        ...options,
        directory,
        disks,
        placeAt: (path) => places.at(path),
      });
      const { images = [], stamp } = found;
      const members = [...found.members, ...images];
      const named = [directory ?? [], disks].flat();
      const { runtime } = platform;
      const copies = new Copies({ runtime, logger, onFailure, named }, members, stamp);
      const mirror = new Mirror(options, places, copies, found);
      await mirror.#lockWitnesses();
      if (!copies.hasQuorum) mirror.doubt ??= 'unproven';
      if (mirror.doubt && !isForced) throw drivesMissing(copies.missingPaths, 'latest');
      if (mirror.doubt) copies.suspend();
      places.copies = copies;
      for (const place of images) copies.drop(place, new Error(GONE_BACK));
      await mirror.#reconcile(logger);
      if (stamp !== undefined) copies.noteAbsences(await absencesAfter(stamp, copies.members));
      if (isForced) return mirror;
      // A new roster tells this run's copies from older images of them.
      await copies.store();
      await mirror.#reportDivergence(logger);
      return mirror;
    } catch (error) {
      await places.copies?.settled();
      await places.unlock();
      throw error;
    }
  }

  /** Where files go that nothing needs after a restart. */
  get scratch(): {
    readonly fileSystem: StoreFileSystem;
    readonly directory: string;
    readonly folderId: string | undefined;
  } {
    const first = (): Place => this.copies.readable[0] as Place;
    return {
      get fileSystem() {
        return first().fs;
      },
      get directory() {
        return first().path;
      },
      get folderId() {
        return first().folderId;
      },
    };
  }

  formerCopies(): Promise<FormerCopy[]> {
    return formerCopiesIn(this.places.all, this.copies, this.hasRecord);
  }

  /**
   * Makes the copies of a forced startup the current ones, whatever the missing drives have.
   */
  async prevail(nodeId: string): Promise<void> {
    const stamps = this.places.all.flatMap(({ stamp }) => stamp ?? []);
    if (stamps.length > 0 && this.copies.stamp === undefined) {
      // Without `--dir` a startup goes by the id on most disks, so all disks must keep that id.
      const kept = this.places.directory ? undefined : this.copies.members[0]?.stamp?.nodeId;
      const after = Math.max(...stamps.map(({ roster }) => roster.generation));
      await this.copies.begin(kept ?? nodeId, after);
      await this.#lockWitnesses();
    }
    await this.copies.overrule();
  }

  async close(): Promise<void> {
    await this.copies.settled();
    await within(this.#runtime, LAST_RECORD_MS, this.copies.recordProgress(true));
    await this.copies.settled();
    await this.places.unlock();
  }

  async #reconcile(logger: Logger): Promise<void> {
    const { copies, places } = this;
    const { directory } = places;
    if (copies.stamp === undefined) return;
    if (directory !== undefined && !copies.members.includes(directory)) {
      const why = directory.problem === undefined ? '' : ` (${problemOf(directory.problem)})`;
      const what = `${directory.path} does not have the current metadata${why}`;
      logger.log('warn', `${what}, so the node starts from ${copies.members[0]?.path}`);
    }
    await reconcile(copies, this.hasRecord, logger);
  }

  async #reportDivergence(logger: Logger): Promise<void> {
    // A folder that cannot be read must not stop the startup, and `status` reports it.
    for (const { path, isDiverged } of await this.formerCopies().catch(() => [])) {
      if (isDiverged) logger.log('error', divergenceText(path));
    }
  }

  async #lockWitnesses(): Promise<void> {
    const { stamp: own, witnesses } = this.copies;
    for (const place of this.places.all) {
      const { stamp, problem } = place;
      if (own === undefined || stamp?.nodeId !== own.nodeId || problem !== undefined) continue;
      // An image from before the folder had its copy must not get a roster that claims the copy.
      if (isOfCopy(stamp) || own.roster.members.includes(stamp.placeId)) continue;
      await place.lock().then(
        () => witnesses.add(place),
        (error) => {
          place.problem = error;
        },
      );
    }
  }
}
