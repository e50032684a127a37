/** Remembers why places have no copy of the metadata, and decides when to try them again. */

import type { Clock } from 'kontiki';
import { dirname } from 'kontiki/internal';
import { unlessMissing } from '../common/files.js';
import { Backoff } from '../drive/backoff.js';
import { isOutOfSpace } from '../drive/errors.js';
import type { Place } from './place.js';

/** Makes a lack of inodes comparable with a lack of bytes. It is the size of a table's file. */
const BYTES_PER_INODE = 2 * 1024 * 1024;

interface Failure {
  readonly problem: unknown;
  /** The room on a full drive after that. */
  roomBytes?: number;
}

export class Retries {
  readonly #newBackoff: () => Backoff;
  readonly #backoffs = new Map<Place, Backoff>();
  readonly #failures = new Map<Place, Failure>();

  constructor(clock: Pick<Clock, 'nowMs'>, firstMs: number) {
    this.#newBackoff = () => new Backoff(clock, firstMs);
  }

  /** It holds during the next attempt too, so that writes do not wait for a second one. */
  problemOf(place: Place): unknown {
    if (place.drive.pace === 'hung') return place.drive.timeout;
    return place.problem ?? this.#failures.get(place)?.problem;
  }

  noteSuccess(place: Place): void {
    this.#failures.delete(place);
  }

  /** Uploads may depend on a full drive, so it is also tried whenever its room has doubled. */
  async isDue(place: Place): Promise<boolean> {
    const { problem } = place;
    if (problem === undefined) return true;
    const backoff = this.#backoffs.get(place) ?? this.#newBackoff();
    const last = this.#failures.get(place);
    const failure: Failure = last?.problem === problem ? last : { problem };
    this.#backoffs.set(place, backoff);
    this.#failures.set(place, failure);
    backoff.noteFailure(problem);
    if (backoff.isOver || !isOutOfSpace(problem)) return backoff.isOver;
    const roomBytes = await roomOf(place);
    failure.roomBytes ??= roomBytes;
    return roomBytes > 2 * failure.roomBytes;
  }
}

async function roomOf({ fs, path, parent }: Place): Promise<number> {
  const { availableBytes, inodes } =
    (await unlessMissing(fs.space(path))) ?? (await parent.reader.space(dirname(path)));
  return Math.min(availableBytes, inodes ? inodes.free * BYTES_PER_INODE : availableBytes);
}
