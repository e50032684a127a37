/**
 * A command must have the same effect on every member, and whenever it is replayed. So the leader
 * writes into each log entry under which rules its SQL runs. It uses the first bytes of the entry's
 * random seed for that, which lets a member of 0.4.0 read the entry as ever.
 *
 * An entry without that mark runs as in 0.4.0. The leader marks none while such a member is known.
 */
import type { CodeInfo } from '../statemachine/types.js';
import { type Request, seedStartOf } from '../typed/messages.js';
import type { Driver } from './driver.js';
import { NO_WRITE_LIMITS, type WriteLimits } from './write-meter.js';

export interface Rules {
  /**
   * False for the rules of 0.4.0. The revised ones give SQL the command's time, let a migration
   * rebuild a table, and refuse results that are too large or that would lose a column.
   */
  readonly isRevised: boolean;
  /** Whether the driver of some member reads a text only up to its first NUL. */
  readonly refusesNul: boolean;
}

export const FIRST_RULES: Rules = { isRevised: false, refusesNul: false };
const REVISED: Rules = { isRevised: true, refusesNul: false };
const REVISED_WITHOUT_NUL: Rules = { isRevised: true, refusesNul: true };

/**
 * The byte that follows has the rules in its lowest bit. The other bits are 0, or the binary
 * logarithm of the bytes that the command may write.
 */
const MARK = 0x9b53514c;
const MARK_BYTES = 4;
/** By that logarithm. */
const LIMITS = Array.from({ length: 128 }, (_, exponent) =>
  exponent === 0 ? NO_WRITE_LIMITS : { ...NO_WRITE_LIMITS, bytes: 2 ** exponent },
);

const REVISED_FEATURE = 'sql-rules-2';
const CUTS_TEXT_FEATURE = 'sql-cuts-text';

/** What a member with this driver adds to the features of its code. */
export function featuresOf({ cutsText }: Driver): string[] {
  return cutsText ? [REVISED_FEATURE, CUTS_TEXT_FEATURE] : [REVISED_FEATURE];
}

/** The rules that all members can follow. A peer that has never reported does not count. */
export function commonRules(driver: Driver, peers: Iterable<CodeInfo | undefined> = []): Rules {
  let { cutsText } = driver;
  for (const peer of peers) {
    if (peer === undefined) continue;
    if (!peer.features.has(REVISED_FEATURE)) return FIRST_RULES;
    cutsText ||= peer.features.has(CUTS_TEXT_FEATURE);
  }
  return cutsText ? REVISED_WITHOUT_NUL : REVISED;
}

export function markRules(entry: Request, rules: Rules): void {
  if (!rules.isRevised) return;
  const at = entry.bytes.writeUInt32BE(MARK, seedStartOf(entry));
  entry.bytes[at] = Number(rules.refusesNul);
}

/** Call it after `markRules`. The limit is rounded down. Under the first rules there is none. */
export function markWriteLimit(entry: Request, bytes: number): void {
  const byte = byteOf(entry);
  if (byte === undefined) return;
  const exponent = Math.min(127, Math.floor(Math.log2(bytes)));
  entry.bytes[seedStartOf(entry) + MARK_BYTES] = byte | (exponent << 1);
}

function byteOf(entry: Request): number | undefined {
  const at = seedStartOf(entry);
  return entry.bytes.readUInt32BE(at) === MARK ? entry.bytes[at + MARK_BYTES] : undefined;
}

export function writeLimitsOf(entry: Request): WriteLimits {
  return LIMITS[(byteOf(entry) ?? 0) >> 1] ?? NO_WRITE_LIMITS;
}

export function rulesOf(entry: Request): Rules {
  const byte = byteOf(entry);
  if (byte === undefined) return FIRST_RULES;
  return byte % 2 === 1 ? REVISED_WITHOUT_NUL : REVISED;
}
