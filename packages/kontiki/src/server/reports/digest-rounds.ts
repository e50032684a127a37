import type { Runtime } from '../../common/runtime.js';
import type { RaftEngine } from '../../core/types.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import type { DigestRound, MemberReport } from '../../protocol/member-report.js';
import type { ServerConfig } from '../shared/server-config.js';
import { type OwnDigest, PAUSE_FACTOR } from './own-digest.js';

/** A state that nobody writes is compared this often, since a disk can change it too. */
const IDLE_MS = 24 * 3_600_000;
/** After its own digest, the leader waits so long for the others, or ten times its own time. */
const WAIT_MS = 60_000;
const WAIT_FACTOR = 10;
/** A follower that has not reported for so long, and for an election timeout, is not awaited. */
const SILENT_MS = 3000;

/** What `DigestRounds` uses of its division. */
export interface DigestRoundsDependencies {
  readonly selfId: RaftPeerId;
  readonly config: ServerConfig;
  readonly runtime: Runtime;
  readonly engine: Pick<RaftEngine, 'lastIndex'>;
}

/** A follower's latest report, and when it came. */
export interface Heard {
  readonly report: MemberReport;
  readonly atMs: number;
}

/** The digests of a round that has ended. */
export interface RoundResult {
  readonly index: number;
  readonly digests: ReadonlyMap<RaftPeerId, string>;
}

/**
 * Runs the comparisons of one leadership. Nothing is logged for them, so any member can ignore
 * them. A round names the leader's last entry. Followers hear of it before any later entry, so all
 * can stop their applies there for a moment.
 */
export class DigestRounds {
  open: DigestRound | undefined;
  readonly #deps: DigestRoundsDependencies;
  readonly #own: OwnDigest;
  #last: DigestRound | undefined;
  #slowestMs: number;
  /** From 1 to 1.25, so that groups which start together do not stay in step. */
  readonly #jitter: number;

  constructor(deps: DigestRoundsDependencies, own: OwnDigest) {
    this.#deps = deps;
    this.#own = own;
    this.#jitter = 1 + deps.runtime.random.nextUint32() / 2 ** 34;
    this.#slowestMs = own.reply?.tookMs ?? 0;
  }

  /** Begins a round when one is due, and returns the result of one that ends. */
  update(heard: ReadonlyMap<RaftPeerId, Heard>, nowMs: number): RoundResult | undefined {
    const { config, engine, runtime, selfId } = this.#deps;
    const aliveFromMs = nowMs - SILENT_MS - config.engine.rpcTimeoutMaxMs;
    const alive = [...heard.values()]
      .filter(({ atMs }) => atMs >= aliveFromMs)
      .map(({ report }) => report);
    const round = this.open;
    if (round === undefined) {
      const isUrgent = alive.some(({ urgesRound }) => urgesRound);
      if (!isUrgent && !this.#isDue(alive, nowMs)) return undefined;
      this.open = { id: runtime.random.nextUint32(), index: engine.lastIndex, isUrgent };
      this.#own.join(this.open);
      return undefined;
    }
    const own = this.#own.reply;
    if (own?.roundId !== round.id) return undefined;
    const isLate = nowMs - this.#own.endedAtMs >= Math.max(WAIT_MS, WAIT_FACTOR * own.tookMs);
    if (!isLate && alive.some(({ digest }) => digest?.roundId !== round.id)) return undefined;
    const replies = new Map([[selfId, own]]);
    for (const [id, { report }] of heard)
      if (report.digest?.roundId === round.id) replies.set(id, report.digest);
    this.open = undefined;
    this.#last = round;
    this.#slowestMs = Math.max(...[...replies.values()].map(({ tookMs }) => tookMs));
    const digests = [...replies].flatMap(([id, { digest }]) =>
      digest === '' ? [] : [[id, digest] as const],
    );
    return { index: round.index, digests: new Map(digests) };
  }

  #isDue(reports: readonly MemberReport[], nowMs: number): boolean {
    const { config, engine } = this.#deps;
    if (config.digestIntervalMs === 0 || reports.length === 0 || !this.#own.isReady) return false;
    const pausedMs = nowMs - this.#own.endedAtMs;
    const pauseMs = Math.max(config.digestIntervalMs, PAUSE_FACTOR * this.#slowestMs);
    if (pausedMs < this.#jitter * pauseMs) return false;
    if (engine.lastIndex !== this.#last?.index || pausedMs >= IDLE_MS) return true;
    return reports.some(
      ({ canDigest, digest }) =>
        canDigest && (digest?.roundId !== this.#last?.id || digest?.digest === ''),
    );
  }
}
