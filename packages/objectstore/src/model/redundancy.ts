/** Redundancy policies, and the codes that they stand for. */
import { StoreError } from './errors.js';

/**
 * How data is protected:
 *
 * - `replicas`: whole copies on different nodes, as many as the cluster's replica count.
 * - `rs-K-M`: K data and M parity pieces, of which any K give the data back. K is 2 to 16, and M
 *   is 1 to 4.
 * - `mirror-N`: 2 to 5 whole copies, which on a single node lie on different disks.
 */
export type Redundancy = 'replicas' | `rs-${number}-${number}` | `mirror-${number}`;

/** `k` data and `m` parity pieces. With `k` = 1, each piece is a copy. */
export interface Code {
  readonly k: number;
  readonly m: number;
}

export const MAX_DATA_PIECES = 16;
export const MAX_PARITY_PIECES = 4;

const POLICY = /^(?:rs-([2-9]|1[0-6])-([1-4])|mirror-([2-5])|replicas)$/;

export const isRedundancy = (text: unknown): text is Redundancy =>
  typeof text === 'string' && POLICY.test(text);

/**
 * Reads a policy as people type it. Ozone's cell size, as in `rs-3-2-1024k`, has no meaning here.
 */
export function parseRedundancy(text: unknown): Redundancy {
  const plain = `${text}`
    .trim()
    .toLowerCase()
    .replace(/^(rs-\d+-\d+)-\d+k$/, '$1');
  if (isRedundancy(plain)) return plain;
  throw new StoreError(
    'InvalidArgument',
    `${JSON.stringify(`${text}`.slice(0, 40))} is no redundancy policy. Give replicas; or rs-K-M ` +
      `with 2 to ${MAX_DATA_PIECES} data and 1 to ${MAX_PARITY_PIECES} parity pieces, such as ` +
      `rs-2-1; or mirror-N with 2 to ${MAX_PARITY_PIECES + 1} copies`,
  );
}

/** Undefined for `replicas`. */
export function codeOf(policy: Redundancy | undefined): Code | undefined {
  const [, k, m, copies] = POLICY.exec(policy ?? '') ?? [];
  if (copies !== undefined) return { k: 1, m: Number(copies) - 1 };
  return k === undefined ? undefined : { k: Number(k), m: Number(m) };
}

export function policyOf(code: Code | undefined): Redundancy {
  if (code === undefined) return 'replicas';
  return code.k === 1 ? `mirror-${code.m + 1}` : `rs-${code.k}-${code.m}`;
}

export const widthOf = ({ k, m }: Code): number => k + m;

export const sameCode = (a: Code | undefined, b: Code | undefined): boolean =>
  a?.k === b?.k && a?.m === b?.m;

/** The nodes, or the disks, that a code needs so that none holds more than `m` pieces. */
export const domainsFor = (code: Code): number => Math.ceil(widthOf(code) / code.m);

/** What a policy needs when it is chosen. Two copies of a mirror in one place protect nothing. */
export const domainsToChoose = (code: Code): number =>
  code.k === 1 ? widthOf(code) : domainsFor(code);

/** The pieces that each of some places gets from an even spread, most first. */
export const spreadEvenly = (pieces: number, places: number): number[] =>
  Array.from({ length: places }, (_, index) => Math.ceil((pieces - index) / places));

/** How many of the fullest places may be lost. */
export function lossesWithin({ m }: Code, loads: readonly number[]): number {
  let lost = 0;
  return loads
    .toSorted((a, b) => b - a)
    .filter((load) => {
      lost += load;
      return lost <= m;
    }).length;
}
