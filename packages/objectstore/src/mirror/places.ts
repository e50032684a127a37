import type { Logger } from 'kontiki';
import { isWithin, resolve } from 'kontiki/internal';
import { DriveStates } from '../drive/drive-state.js';
import type { Copies } from './copies.js';
import { Place, type PlacePlatform } from './place.js';
import { placeOfDisk } from './survey.js';

export interface PlacesOptions {
  readonly platform: PlacePlatform;
  /** `--dir`. Without it there is at least one disk. */
  readonly directory: string | undefined;
  readonly disks: readonly string[];
  readonly timeoutMs: number;
  readonly logger: Logger;
  /** Aborts when the node stops. */
  readonly signal: AbortSignal;
}

/** The places of a node, each made when it is first asked for. */
export class Places {
  readonly drives = new DriveStates();
  directory: Place | undefined;
  /** Set once the current copies are known. */
  copies: Copies | undefined;
  readonly #options: PlacesOptions;
  readonly #given: Place | undefined;
  readonly #byPath = new Map<string, Place>();

  constructor(options: PlacesOptions) {
    this.#options = options;
    const { directory } = options;
    this.directory = directory === undefined ? undefined : this.#add(resolve(directory), true);
    this.#given = this.directory;
  }

  get all(): Place[] {
    return [...this.#byPath.values()];
  }

  /** Those of the disks that the start names. */
  get disks(): Place[] {
    return [...new Set(this.#options.disks.map((disk) => this.ofDisk(disk)))];
  }

  /** Begins an attempt to start. The queues stay, so a hung drive takes no further file thread. */
  async reset(): Promise<void> {
    this.copies = undefined;
    if (this.#hasSeveralDisks) this.#options.platform.hosts?.prepare();
    for (const place of this.all) [place.stamp, place.problem] = [undefined, undefined];
    await this.#dropDirectoryInDisk();
  }

  at(path: string): Place {
    return this.#byPath.get(path) ?? this.#add(path, false);
  }

  ofDisk(disk: string): Place {
    return this.at(placeOfDisk(resolve(disk)));
  }

  async unlock(): Promise<void> {
    await Promise.all(this.all.map((place) => place.unlock()));
  }

  /** It may get a second copy while it runs. */
  get #hasSeveralDisks(): boolean {
    return this.#options.disks.length > 1;
  }

  /**
   * A `--dir` in one of the disks is no further drive, and its files would keep the datanode from
   * formatting that disk. So unless it holds a node, the node runs as it does without `--dir`.
   */
  async #dropDirectoryInDisk(): Promise<void> {
    const { directory: given, disks, logger } = this.#options;
    const disk = disks.find((one) => given && isWithin(resolve(given), resolve(one)));
    const directory = this.#given;
    if (directory === undefined || disk === undefined) return;
    // The survey reports a directory that cannot be read.
    const isEmpty = (await directory.contents().catch(() => undefined))?.length === 0;
    if (isEmpty && this.directory !== undefined) {
      logger.log('info', `--dir is part of the disk ${disk}, so the disks get the metadata`);
      this.#byPath.delete(directory.path);
    }
    // Its drive may have been mounted since the last attempt.
    if (!isEmpty) this.#byPath.set(directory.path, directory);
    this.directory = isEmpty ? undefined : directory;
  }

  #add(path: string, isDirectory: boolean): Place {
    const { platform, timeoutMs, signal, logger } = this.#options;
    const place = new Place(path, isDirectory, {
      platform,
      timeoutMs,
      logger,
      drives: this.drives,
      needsHost: () => this.#hasSeveralDisks || (this.copies?.wanted ?? 1) > 1,
      isIndispensable: (one) => !signal.aborted && this.copies?.needs(one) === true,
      onHung: (one) => this.copies?.drop(one, one.drive.timeout),
      onHostEnded: (one) => {
        for (const holder of this.copies?.holders ?? []) holder.reopen?.(one);
      },
    });
    this.#byPath.set(path, place);
    return place;
  }
}
