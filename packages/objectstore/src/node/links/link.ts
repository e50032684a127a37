/** What a node knows of its link to another, and the short text in which it tells others. Pure. */

/** The ports that are probed. The probes of the control port are of two sizes. */
export const PROBED_PORTS = ['control', 'omRaft', 'scmRaft', 'datanodeRaft'] as const;
export type ProbedPort = (typeof PROBED_PORTS)[number];

/**
 * `unsteady`: the link has worked for only a moment, so other nodes may not have noticed yet.
 * `doubtful`: its last large probe was slow. `lossy`: small probes pass, and large ones do not.
 */
const QUALITIES = ['sound', 'unsteady', 'doubtful', 'slow', 'lossy'] as const;
export type Quality = (typeof QUALITIES)[number];

/** One direction of a link: the connections that one node opens to another. */
export interface Link {
  readonly quality: Quality;
  /** How long each port that is probed has not replied. */
  readonly silentMs: Readonly<Partial<Record<ProbedPort, number>>>;
}

/** The links of one node, by the `shortIdOf` their other ends. */
export interface View {
  /** When the links were as they are described, by this process's clock. */
  readonly atMs: number;
  /** The node lies in the zone in which the operator wants the leaders. */
  readonly isPreferred: boolean;
  readonly links: ReadonlyMap<string, Link>;
}

export const PROBE_EVERY_MS = 1000;
/** A port that has missed two probes in a row does not work. */
export const BROKEN_MS = 2.2 * PROBE_EVERY_MS;
/** A view must fit into one small packet, so that it passes a link that loses large ones. */
export const MAX_LINKS = 64;

const ID_LENGTH = 8;
const ENTRY_LENGTH = ID_LENGTH + 1 + PROBED_PORTS.length;
export const MAX_TEXT_LENGTH = MAX_LINKS * ENTRY_LENGTH;
const UNIT_MS = 200;
const RADIX = 36;

export const shortIdOf = (nodeId: string): string => nodeId.slice(0, ID_LENGTH).padEnd(ID_LENGTH);

/** Each link is its short id, a digit for its quality, and a digit for each port's silence. */
export function encodeLinks(links: View['links']): string {
  const digitOf = (ms: number | undefined): string =>
    ms === undefined ? '-' : Math.min(RADIX - 1, Math.floor(ms / UNIT_MS)).toString(RADIX);
  return [...links]
    .map(([id, { quality, silentMs }]) => {
      const ports = PROBED_PORTS.map((port) => digitOf(silentMs[port]));
      return `${id}${QUALITIES.indexOf(quality)}${ports.join('')}`;
    })
    .join('');
}

export function decodeLinks(text: string): View['links'] {
  const links = new Map<string, Link>();
  for (let at = 0; at + ENTRY_LENGTH <= text.length; at += ENTRY_LENGTH) {
    const [quality, ...digits] = text.slice(at + ID_LENGTH, at + ENTRY_LENGTH);
    const silentMs: Partial<Record<ProbedPort, number>> = {};
    for (const [n, port] of PROBED_PORTS.entries()) {
      const units = Number.parseInt(digits[n] ?? '', RADIX);
      if (units >= 0) silentMs[port] = units * UNIT_MS;
    }
    const link = { quality: QUALITIES[Number(quality)] ?? 'unsteady', silentMs };
    links.set(text.slice(at, at + ID_LENGTH), link);
  }
  return links;
}
