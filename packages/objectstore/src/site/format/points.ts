/** Which points there are, which must be kept, and which one a reader wants. */
import { withNextStep } from '../../model/errors.js';
import type { FollowChoice } from '../../rpc/api/site-api.js';
import { type Copy, damage, isDamage } from './copy.js';
import { beforePoint, type Point } from './names.js';

export interface History {
  readonly name: string;
  /** Oldest first. */
  readonly points: readonly Point[];
  /** When its last point got a successor in another history, or the operator dropped it. */
  readonly endedMs?: number | undefined;
}

/**
 * The point and those on which it builds, oldest first. The chain begins with a base, or after the
 * point with the number `since` if it passes through that one.
 */
export function chainOf(points: readonly Point[], point: Point, since?: number): Point[] {
  const byNumber = new Map(points.map((one) => [one.number, one]));
  const chain = [point];
  for (let { parent } = point; parent !== 0 && parent !== since; ) {
    const next = byNumber.get(parent);
    if (next === undefined) throw damage(beforePoint(point.history, parent), 'missing');
    chain.push(next);
    parent = next.parent;
  }
  return chain.reverse();
}

/**
 * A point stays for `keepMs` after its successor was written, and so do the points on which it
 * builds (spec: O-204). The last point of a history that has not ended always stays.
 */
export function keptPoints({ points, endedMs }: History, keepMs: number, nowMs: number): Point[] {
  const needed = new Set<number>();
  return points
    .toReversed()
    .filter((point, at, newestFirst) => {
      const succeededMs = at === 0 ? endedMs : newestFirst[at - 1]?.writtenMs;
      const isRecent = Math.max(succeededMs ?? nowMs, point.writtenMs) + keepMs >= nowMs;
      if (!isRecent && !needed.has(point.number)) return false;
      needed.add(point.parent);
      return true;
    })
    .reverse();
}

export function unlessDamaged(error: unknown): undefined {
  if (!isDamage(error)) throw error;
  return undefined;
}

/** Oldest first. A file that cannot be read ends no history. */
export async function readHistories(copy: Copy): Promise<History[]> {
  const dropped = await copy.histories('dropped/');
  const histories: History[] = [];
  for (const name of await copy.histories()) {
    const points = await copy.points(name);
    const drop = dropped.includes(name)
      ? await copy.readJson<{ timeMs: number }>(`dropped/${name}`).catch(unlessDamaged)
      : undefined;
    const { origin } = (await copy.readHistory(name).catch(unlessDamaged)) ?? {};
    const at = histories.findIndex(
      (one) => one.name === origin?.history && one.points.at(-1)?.number === origin.number,
    );
    const [former, [first]] = [histories[at], points];
    if (former && first) histories[at] = { ...former, endedMs: former.endedMs ?? first.writtenMs };
    histories.push({ name, points, endedMs: drop?.timeMs });
  }
  return histories;
}

export const timeText = (timeMs: number): string =>
  new Date(timeMs).toISOString().replace(/\.\d+Z$/, 'Z');

/** The operator may give only the number of a history, if no other has that number. */
export function historyNamed(histories: readonly string[], given: string): string {
  const [name, other] = histories.filter((one) => one === given || one.startsWith(`${given}-`));
  if (name !== undefined && other === undefined) return name;
  const problem = `the copy has ${other ? 'several histories' : 'no history'} ${given}`;
  const next = '`kontiki-objectstore site points` lists its histories';
  throw withNextStep('InvalidArgument', problem, next);
}

export interface Chosen {
  readonly point: Point;
  /** Points of its history, among them all that its chain needs. */
  readonly points: readonly Point[];
  readonly histories: readonly string[];
}

/**
 * A time is how an operator gets past damage, so it passes over a point that does not open. That
 * may be a name which an intruder has added, and which a lock keeps from being deleted.
 */
async function lastUpTo(
  copy: Copy,
  points: readonly Point[],
  atMs: number,
  isKnown: (point: Point) => boolean,
): Promise<Point | undefined> {
  if (atMs === Number.POSITIVE_INFINITY) return points.at(-1);
  for (const point of points.filter((one) => one.atMs <= atMs).reverse())
    if (isKnown(point) || (await copy.opens(point))) return point;
  return undefined;
}

/**
 * The last point up to a time, in the latest history that has one. For a standby that is at a point
 * already, `known` spares the listing of the earlier ones if the chain passes through it.
 */
export async function choosePoint(
  copy: Copy,
  { atMs = Number.POSITIVE_INFINITY, history }: Omit<FollowChoice, 'delayMs'>,
  known?: Pick<Point, 'history' | 'number'>,
): Promise<Chosen | undefined> {
  const histories = await copy.histories();
  const named = history === undefined ? undefined : historyNamed(histories, history);
  for (const name of named === undefined ? histories.toReversed() : [named]) {
    const from = name === known?.history ? known.number : 0;
    let points = await copy.points(name, from);
    const isKnown = (one: Point): boolean => one.number === from;
    const point = await lastUpTo(copy, points, atMs, isKnown);
    if (point === undefined && from > 0) return undefined;
    if (point === undefined) continue;
    const isBehind = ({ number, parent }: Point) => number > from && parent > 0 && parent < from;
    if (points.some(isBehind)) points = await copy.points(name);
    return { point, points, histories };
  }
  return undefined;
}

/** For a reader that cannot continue without a point. */
export async function requirePoint(copy: Copy, choice: FollowChoice): Promise<Chosen> {
  const chosen = await choosePoint(copy, choice);
  if (chosen !== undefined) return chosen;
  const { atMs } = choice;
  if (atMs === undefined) {
    const next = 'Wait for the first copy, whose progress `status` shows at its store';
    throw withNextStep('PreconditionFailed', 'the copy has no point yet', next);
  }
  const next = '`kontiki-objectstore site points` lists the times';
  throw withNextStep('InvalidArgument', `the copy has no point up to ${timeText(atMs)}`, next);
}
