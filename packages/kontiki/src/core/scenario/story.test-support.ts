const ACTS = ['write', 'stop', 'start', 'cut', 'mend'] as const;
export type ActKind = (typeof ACTS)[number];

/** An action on a cluster, at a point in its virtual time. */
export interface Act {
  readonly atMs: number;
  readonly kind: ActKind;
  /** A server, such as `n1`, or for `cut` and `mend` a link, such as `n1-n2`. */
  readonly target: string;
}

/** Everything that determines a `LiveCluster` run. */
export interface Story {
  readonly seed: number;
  /** Number of servers. */
  readonly size: number;
  readonly acts: readonly Act[];
}

export const SIZES = [3, 4, 5];
const ACT = new RegExp(`^(\\d{1,9})\\.(${ACTS.join('|')})\\.(n\\d(?:-n\\d)?)$`);

export function serverIds(size: number): string[] {
  return Array.from({ length: size }, (_, i) => `n${i + 1}`);
}

/** Every link once, as `n1-n2`. */
export function linkIds(size: number): string[] {
  const ids = serverIds(size);
  return ids.flatMap((a, i) => ids.slice(i + 1).map((b) => `${a}-${b}`));
}

function parseAct(text: string, size: number): Act {
  const [, atMs, kind, target = ''] = ACT.exec(text) ?? [];
  const isOfLink = kind === 'cut' || kind === 'mend';
  const targets = isOfLink ? linkIds(size) : serverIds(size);
  if (!targets.includes(target)) throw new Error(`the address has an unknown act: ${text}`);
  return { atMs: Number(atMs), kind: kind as ActKind, target };
}

/** Parses `seed=7&size=3&acts=1200.stop.n1,1500.cut.n2-n3`. Throws on invalid input. */
export function parseStory(address: string): Story {
  const fields = new URLSearchParams(address);
  const seed = Number(fields.get('seed') ?? 1);
  const size = Number(fields.get('size') ?? 3);
  if (!Number.isSafeInteger(seed) || seed < 0) throw new Error('the address has a wrong seed');
  if (!SIZES.includes(size)) throw new Error('the address has a wrong number of servers');
  const acts = (fields.get('acts') ?? '').split(',').filter((text) => text !== '');
  return { seed, size, acts: acts.map((text) => parseAct(text, size)) };
}

export function formatStory({ seed, size, acts }: Story): string {
  const all = acts.map(({ atMs, kind, target }) => `${atMs}.${kind}.${target}`).join(',');
  return `seed=${seed}&size=${size}${all === '' ? '' : `&acts=${all}`}`;
}
