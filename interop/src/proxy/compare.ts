import type { Call, StreamRecord } from './calls.js';
import type { Value } from './messages.js';

/** The comparable content of a run: leaf values by path. */
export type Leaves = ReadonlyMap<string, string>;

export interface Difference {
  /** Such as `first write / ordered 1 / reply 1.logIndex`. */
  readonly place: string;
  /** Undefined where it is missing. */
  readonly java: string | undefined;
  readonly other: string | undefined;
}

/** An accepted difference, with its reason. */
export interface Allowance {
  readonly place: RegExp;
  readonly reason: string;
  /** A condition that the two sides must still meet. */
  readonly holds?: (java: string | undefined, other: string | undefined) => boolean;
}

/** A field whose value differs in each run, and the part of it that is compared instead. */
export interface Varying {
  readonly place: RegExp;
  readonly reason: string;
  readonly instead: (value: string | undefined) => string | undefined;
}

function addLeaves(leaves: Map<string, string>, place: string, value: Value): void {
  if (Array.isArray(value)) {
    for (const [i, one] of value.entries()) addLeaves(leaves, `${place}[${i}]`, one);
  } else if (typeof value === 'object') {
    const entries = Object.entries(value);
    // An empty message is there, too.
    if (entries.length === 0) leaves.set(place, '{}');
    for (const [key, one] of entries) addLeaves(leaves, `${place}.${key}`, one);
  } else {
    leaves.set(place, JSON.stringify(value));
  }
}

/** Numbers items with the same name, from 1. */
class Numbering {
  readonly #counts = new Map<string, number>();

  of(name: string): string {
    const count = (this.#counts.get(name) ?? 0) + 1;
    this.#counts.set(name, count);
    return `${name} ${count}`;
  }
}

export function leavesOf(
  calls: readonly Call[],
  streams: readonly StreamRecord[],
): ReadonlyMap<string, string> {
  const leaves = new Map<string, string>();
  const numbering = new Numbering();
  for (const { phase, method, server, request, replies } of calls) {
    const place = numbering.of(`${phase} / ${method}`);
    addLeaves(leaves, `${place} / server`, server);
    addLeaves(leaves, `${place} / request`, request);
    for (const [i, reply] of replies.entries()) {
      addLeaves(leaves, `${place} / reply ${i + 1}`, reply);
    }
  }
  for (const { phase, method, ...rest } of streams) {
    addLeaves(leaves, numbering.of(`${phase} / stream ${method}`), rest as unknown as Value);
  }
  return leaves;
}

/** Compares runs subject to the listed exceptions, and tracks which of them were needed. */
export class Comparison {
  readonly #varying: readonly Varying[];
  readonly #used = new Set<Varying | Allowance>();

  constructor(varying: readonly Varying[]) {
    this.#varying = varying;
  }

  /** The differences that are not allowed. */
  differences(
    java: Leaves,
    other: Leaves,
    allowances: readonly Allowance[],
  ): readonly Difference[] {
    const places = new Set([...java.keys(), ...other.keys()]);
    return [...places].flatMap((place) => {
      const left = this.#comparable(place, java.get(place));
      const right = this.#comparable(place, other.get(place));
      if (left === right) return [];
      const allowance = allowances.find((one) => one.place.test(place));
      if (allowance !== undefined && (allowance.holds?.(left, right) ?? true)) {
        this.#used.add(allowance);
        return [];
      }
      return [{ place, java: left, other: right }];
    });
  }

  /** The exceptions, listed here or in `allowances`, that no comparison needed. */
  unused(allowances: readonly Allowance[]): readonly RegExp[] {
    return [...this.#varying, ...allowances]
      .filter((one) => !this.#used.has(one))
      .map(({ place }) => place);
  }

  #comparable(place: string, value: string | undefined): string | undefined {
    const varying = this.#varying.find((one) => one.place.test(place));
    if (varying === undefined) return value;
    this.#used.add(varying);
    return varying.instead(value);
  }
}

/** Characters of a value that are shown. */
const SHOWN = 300;

/** One line for each side of each difference. */
export function differencesText(differences: readonly Difference[]): string {
  return differences
    .map(
      ({ place, java, other }) =>
        `${place}\n  Java alone: ${java?.slice(0, SHOWN)}\n  here:       ${other?.slice(0, SHOWN)}`,
    )
    .join('\n');
}
