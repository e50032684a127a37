/**
 * Counts what a command writes, by its values and not by pages, so that every member counts alike.
 * A log entry can have a limit on these bytes, so the way of counting must never change.
 */
import { DatabaseFullError } from '../typed/errors.js';
import type { Value } from './driver.js';

const VALUE_BYTES = 8;

export interface WriteLimits {
  readonly bytes: number;
  readonly rows: number;
  /** See `SqlText.isOpenEnded`. */
  readonly allowsOpenEnded: boolean;
}

export const NO_WRITE_LIMITS: WriteLimits = {
  bytes: Number.POSITIVE_INFINITY,
  rows: Number.POSITIVE_INFINITY,
  allowsOpenEnded: true,
};

function bytesOf(value: Value): number {
  if (typeof value !== 'string') return value instanceof Uint8Array ? value.length : 0;
  // Node 22 passes a text only up to this character.
  const end = value.indexOf('\0');
  return end < 0 ? value.length : end;
}

export class WriteMeter {
  bytes = 0;
  rows = 0;
  isOpenEnded = false;
  #limits = NO_WRITE_LIMITS;

  get isExceeded(): boolean {
    const { bytes, rows, allowsOpenEnded } = this.#limits;
    return this.bytes > bytes || this.rows > rows || (this.isOpenEnded && !allowsOpenEnded);
  }

  begin(limits: WriteLimits): void {
    this.bytes = 0;
    this.rows = 0;
    this.isOpenEnded = false;
    this.#limits = limits;
  }

  /** The error of a command that has exceeded its limit. */
  excess(): DatabaseFullError {
    return new DatabaseFullError(
      `the command writes more than ${this.#limits.bytes} bytes of values, which may not fit on ` +
        "the members' disks: write less with each command, or call again to have it measured",
    );
  }

  count(values: readonly Value[], rows: number): void {
    this.rows += rows;
    for (const value of values) this.bytes += VALUE_BYTES + bytesOf(value);
  }
}
