/**
 * What a node knows of one drive, whichever of its users has found that out (spec: O-80f). The
 * datanode and the copy of the metadata have queues of their own, and both report here.
 */

interface Queue {
  readonly pace: 'prompt' | 'slow' | 'hung';
}

export class DriveState {
  readonly queues = new Set<Queue>();

  /** An operation that was given up has not ended yet. */
  get isHung(): boolean {
    return [...this.queues].some(({ pace }) => pace === 'hung');
  }
}

/** Those of a node, by the path of a disk or of `--dir`. */
export class DriveStates {
  readonly #byPath = new Map<string, DriveState>();

  at(path: string): DriveState {
    const state = this.#byPath.get(path) ?? new DriveState();
    this.#byPath.set(path, state);
    return state;
  }
}
