/** The rounds of a standby. Each takes it to the latest point that it is to have. */
import { loopSize } from '../../common/loop-size.js';
import { isStoreError, withNextStep } from '../../model/errors.js';
import { APPLYING, type AppliedPoint, FETCHED, STAGED } from '../../om/state/site-tables.js';
import type { LackingObjects } from '../../rpc/api/site-api.js';
import type { Copy } from '../format/copy.js';
import { MAX_NAMED_KEYS } from '../format/key-names.js';
import { PointRows } from '../format/point-rows.js';
import { type Chosen, chainOf, choosePoint, unlessDamaged } from '../format/points.js';
import { Rounds, type Session } from '../session.js';
import { checkRetention } from './retention.js';
import { Stager } from './stager.js';

/** A standby asks at least this often, however rarely its primary writes. */
const MAX_PAUSE_MS = loopSize(60_000, 5000);
/** A round that has met damage or a refusal would fail again, and must not fill the line. */
const REST_FACTOR = 10;
const MAX_REST_MS = loopSize(6 * 3_600_000, 5000);

/** Finishes a point that is half applied. That needs neither the target nor its key. */
export async function finishApplying(session: Session): Promise<void> {
  while (session.host.read((rows) => rows.get(APPLYING, '')) !== undefined) {
    await session.log('applyStaged', {});
  }
}

function joined(earlier: LackingObjects | undefined, later: LackingObjects | undefined) {
  if (earlier === undefined || later === undefined) return earlier ?? later;
  const keys = [...new Set([...earlier.keys, ...later.keys])].slice(0, MAX_NAMED_KEYS);
  return { count: earlier.count + later.count, keys };
}

export const lackingOf = (point: AppliedPoint | undefined): LackingObjects | undefined =>
  joined(point?.lacking, point?.unfetched);

export class Follower {
  readonly rounds: Rounds;
  /** When a round has last found that the standby has the point that it is to have. */
  currentMs: number | undefined;
  readonly #session: Session;
  readonly #firstPauseMs: number;
  /** By history: where its ids begin. */
  readonly #firstIds = new Map<string, number>();

  constructor(session: Session) {
    this.rounds = new Rounds(session);
    this.#session = session;
    this.#firstPauseMs = session.site.settings.everyMs;
  }

  run(): Promise<void> {
    const session = this.#session;
    let everyMs = this.#firstPauseMs;
    let startedMs = 0;
    const round = async (): Promise<void> => {
      startedMs = session.host.now();
      await this.#round();
      this.currentMs = startedMs;
      ({ everyMs } = session.site.settings);
    };
    const pauseMs = (): number => {
      const { failure } = this.rounds;
      const isLasting = failure !== undefined && !isStoreError(failure, 'Unavailable');
      const wastedMs = isLasting ? session.host.now() - startedMs : 0;
      const restMs = Math.min(MAX_REST_MS, REST_FACTOR * wastedMs);
      return Math.max(restMs, Math.min(everyMs, MAX_PAUSE_MS));
    };
    return this.rounds.run(round, pauseMs);
  }

  readonly #noteOutage = (error: Error | undefined): void => {
    this.rounds.failure = error;
  };

  async #round(): Promise<void> {
    const session = this.#session;
    await finishApplying(session);
    const { applied, follows = {} } = session.site;
    const known = applied?.serial === session.serial ? applied : undefined;
    if (known !== undefined && follows.atMs !== undefined) return;
    const copy = await session.copy();
    const atMs =
      follows.delayMs === undefined ? follows.atMs : session.host.now() - follows.delayMs;
    const chosen = await choosePoint(copy, { atMs, history: follows.history }, known);
    if (chosen === undefined) {
      // An empty listing may be that of a share which is not mounted.
      await session.copy(true);
      if (known !== undefined) return;
      const next = 'Wait for one, or check the copy with `kontiki-objectstore site points`';
      throw withNextStep('PreconditionFailed', 'the copy has no point to apply yet', next);
    }
    const { history, number } = chosen.point;
    // A listing may be late, and a standby never goes back (spec: O-205).
    if (known && (history === known.history ? number <= known.number : history < known.history))
      return;
    await this.#apply(copy, chosen, known);
  }

  async #apply(copy: Copy, chosen: Chosen, known: AppliedPoint | undefined): Promise<void> {
    const session = this.#session;
    const { history, number, file } = chosen.point;
    const since = history === known?.history ? known.number : undefined;
    const chain = chainOf(chosen.points, chosen.point, since);
    // A round that fails reads a base again from its beginning.
    const source = chain[0]?.parent === 0 ? copy.patient(this.#noteOutage) : copy;
    const rows = await PointRows.open(source, chain);
    const unfetched = await new Stager(session, source, rows).run();
    // The packs may be missing because the whole point has expired, or the target is gone.
    if (unfetched !== undefined) await copy.readPoint(chosen.point);
    await checkRetention(session);
    const { timeMs, settings, lacking, counters } = rows.header;
    const point: AppliedPoint = {
      ...{ history, number, file, timeMs, settings, lacking },
      serial: session.site.serial,
      unfetched: rows.isWhole ? unfetched : joined(known?.unfetched, unfetched),
      idFloor: await this.#idFloorOf(copy, chosen.histories),
    };
    await session.log('applyStaged', { begin: { point, counters } });
    await finishApplying(session);
    await dropLeftovers(session);
  }

  async #idFloorOf(copy: Copy, histories: readonly string[]): Promise<number> {
    for (const history of histories.filter((one) => !this.#firstIds.has(one))) {
      const file = await copy.readHistory(history).catch(unlessDamaged);
      this.#firstIds.set(history, file?.firstId ?? 0);
    }
    return Math.max(0, ...this.#firstIds.values());
  }
}

export async function dropLeftovers(session: Session): Promise<void> {
  const isAnyLeft = session.host.read(
    async (rows) => (await rows.scan(STAGED).next()) ?? (await rows.scan(FETCHED).next()),
  );
  if (!(await isAnyLeft)) return;
  while (!(await session.log('dropLeftovers', {})).isDone) await session.step();
}
