import {
  type Logger,
  type RaftClient,
  RaftException,
  type RaftGroupId,
  type Runtime,
  StateMachineException,
} from 'kontiki';
import { within } from '../../common/time.js';
import { type BlockId, type BlockRef, CHUNK_BYTES, type Pipeline } from '../../model/blocks.js';
import { type Chunk, RunningChecksums } from '../../model/checksums.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import { frameRequest } from '../../proto/datanode-request.js';
import { CONTAINER_NOT_OPEN_CLASS, Command, createRequest } from '../../proto/datanode-types.js';
import { chunkAt, type Parts, slicesOf } from './slices.js';
import { PACKET_BYTES, StreamLeg } from './stream-leg.js';
import type { StreamRoutes } from './stream-routes.js';
import type { LocalStream, WriteTarget } from './write-target.js';

/** A block whose bytes may still arrive. */
export interface BlockStream {
  readonly id: BlockId;
  readonly data: Parts;
  /** Undefined if it is not known yet. */
  readonly length: number | undefined;
  readonly signal: AbortSignal | undefined;
}

export interface MajorityStreamDependencies {
  readonly pipeline: Pipeline;
  readonly groupId: RaftGroupId;
  readonly client: Pick<RaftClient, 'dataStream'>;
  readonly local: WriteTarget | undefined;
  readonly routes: StreamRoutes;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Many other streams to the pipeline are in flight. */
  readonly isBusy: boolean;
  /** The member that is believed to lead. */
  leaderId(): string;
  /** Rejects when the writer closes, since a local disk may hang. */
  untilClosed<Result>(work: Promise<Result>): Promise<Result>;
  isClosed(): boolean;
  /** `isByLeader` is true if the leader has taken bytes of this block. */
  onProgress(isByLeader: boolean): void;
  /** Sends the PutBlock. */
  commit(chunks: Chunk[]): Promise<BlockRef>;
}

/** The other members may take as long again as the majority has taken, and at least this long. */
const MIN_GRACE_MS = 50;
/** A late member whose delay is excused gets this much longer, unless the block is urgent. */
const EXCUSED_MS = 1000;
/** While only the leader lacks the block, the commit is tried this often, as it may give way. */
const LEADER_WAIT_MS = 1000;

export const isNotOpen = (error: unknown): boolean =>
  isStoreError(error, 'ContainerClosed') ||
  (error instanceof StateMachineException && error.causeClass === CONTAINER_NOT_OPEN_CLASS) ||
  (error instanceof RaftException && error.wireMessage.includes(CONTAINER_NOT_OPEN_CLASS));

/**
 * A closed container never opens again (spec: O-1), so Raft would refuse the block too. Other
 * refusals of the same class may concern only one member, such as one with a full disk.
 */
function throwIfClosed(error: unknown): void {
  const [why] = (isNotOpen(error) && /container \d+ is closed/.exec(messageOf(error))) || [];
  if (why !== undefined) throw new StoreError('ContainerClosed', why, { cause: error });
}

/**
 * Sends one block to a pipeline by data streams, and commits it when the leader and a majority have
 * it. A member that is left behind finds the PutBlock in its log, and fetches the bytes from the
 * others before it acknowledges that entry (spec: O-172).
 */
export class MajorityStream {
  readonly #write: BlockStream;
  readonly #deps: MajorityStreamDependencies;
  readonly #checksums = new RunningChecksums();
  #legs: StreamLeg[] = [];
  /** How many of the members on `#legs` must get the block. */
  #needed = 0;
  /** See `RouteRequest`. */
  readonly #isUrgent: boolean;
  #hasEnded = false;

  constructor(write: BlockStream, dependencies: MajorityStreamDependencies) {
    this.#write = write;
    this.#deps = dependencies;
    const { length = Number.POSITIVE_INFINITY } = write;
    this.#isUrgent = length <= PACKET_BYTES && !dependencies.isBusy;
  }

  /** Undefined if the block must go through Raft instead. */
  async run(): Promise<BlockRef | undefined> {
    const { runtime, routes } = this.#deps;
    const startMs = runtime.clock.nowMs();
    try {
      const chunks = await this.#send(startMs);
      if (chunks === undefined) return undefined;
      const majorityMs = runtime.clock.nowMs() - startMs;
      await this.#waitFor(this.#legs, Math.max(MIN_GRACE_MS, majorityMs));
      const late = this.#legs.filter(isRunning).flatMap(({ members }) => members);
      const packets = Math.ceil(this.#checksums.length / PACKET_BYTES) || 1;
      const isExcused =
        late.length > 0 && routes.excuses(late, { startMs, packets }, runtime.clock.nowMs());
      if (isExcused && !this.#isUrgent) await this.#waitFor(this.#legs, EXCUSED_MS);
      const early = await this.#waitForLeader(chunks);
      const nowMs = runtime.clock.nowMs();
      const holders = this.#holders();
      if (!isExcused && holders.length === this.#legs.length && this.#legs.every(isDone)) {
        routes.keptUp(holders, { tookMs: nowMs - startMs, packets }, nowMs);
      }
      this.#endLegs(!(isExcused && this.#isUrgent));
      return early ?? (await this.#commit(chunks));
    } finally {
      this.#endLegs(false);
    }
  }

  /** Resolves when a majority has the bytes, or to undefined when it cannot get them. */
  async #send(startMs: number): Promise<Chunk[] | undefined> {
    const { untilClosed } = this.#deps;
    const started = this.#start(startMs);
    if (started === undefined) return undefined;
    const { written } = started;
    // The data is in use until the local stream has ended.
    const sends = await Promise.allSettled([
      written && untilClosed(written),
      this.#untilMajority(),
    ]);
    const failed = sends.find((one) => one.status === 'rejected');
    try {
      if (failed !== undefined) throw failed.reason;
      const count = Math.ceil(this.#checksums.length / CHUNK_BYTES);
      const chunks = Array.from({ length: count }, (_, n) =>
        chunkAt(this.#checksums, n * CHUNK_BYTES, CHUNK_BYTES),
      );
      if (written !== undefined) await untilClosed(written.then((stream) => stream.close(chunks)));
      return chunks;
    } catch (error) {
      // A local stream that has failed has abandoned itself.
      if (failed !== undefined) written?.then((stream) => stream.abandon()).catch(() => undefined);
      this.#write.signal?.throwIfAborted();
      const { pipeline, logger } = this.#deps;
      logger.log('debug', `a data stream to pipeline ${pipeline.id} failed: ${messageOf(error)}`);
      throwIfClosed(error);
      return undefined;
    }
  }

  #start(nowMs: number): { written: Promise<LocalStream> | undefined } | undefined {
    const { pipeline, groupId, client, local, routes, runtime } = this.#deps;
    const { id, signal } = this.#write;
    const leaderId = this.#deps.leaderId();
    const ids = pipeline.members.map((member) => member.id);
    const remoteIds = ids
      .filter((one) => one !== local?.nodeId)
      .sort((a, b) => Number(b === leaderId) - Number(a === leaderId));
    const isMember = remoteIds.length < ids.length;
    const needed = Math.floor(ids.length / 2) + 1 - Number(isMember);
    const route = routes.choose({ remoteIds, needed, leaderId, isUrgent: this.#isUrgent }, nowMs);
    if (route === undefined) return undefined;
    const header = frameRequest(createRequest(Command.StreamInit, id.containerId, id.localId));
    const opening = isMember ? local?.openStream(groupId, header) : undefined;
    if (isMember && opening === undefined) return undefined;
    // A client whose leader is silent takes each other member for the leader for a moment.
    const onProgress = (takers: readonly (string | undefined)[]): void =>
      this.#deps.onProgress(takers.includes(leaderId) && leaderId === this.#deps.leaderId());
    const written = opening && this.#streamLocally(opening, () => onProgress([local?.nodeId]));
    const common = { client, header, signal, onProgress, timers: runtime.timers };
    this.#needed = needed;
    this.#legs = route.legs.map(
      (members) =>
        new StreamLeg({ ...common, members, stallMs: route.stallMs, slices: this.#slices() }),
    );
    return { written };
  }

  /** The stream that comes to a slice first adds it to the checksums. */
  async *#slices(): AsyncGenerator<Uint8Array[]> {
    let offset = 0;
    for await (const slice of slicesOf(this.#write.data, PACKET_BYTES)) {
      const isNew = offset === this.#checksums.length;
      for (const part of slice) {
        if (isNew) this.#checksums.add(part);
        offset += part.length;
      }
      yield slice;
    }
  }

  async #streamLocally(opening: Promise<LocalStream>, onWritten: () => void): Promise<LocalStream> {
    const stream = await opening;
    try {
      for await (const slice of this.#slices()) {
        this.#write.signal?.throwIfAborted();
        if (this.#deps.isClosed()) throw new Error('its client is closed');
        await stream.write(slice);
        onWritten();
      }
    } catch (error) {
      stream.abandon();
      throw error;
    }
    return stream;
  }

  #holders(): string[] {
    return this.#legs.filter(isDone).flatMap(({ members }) => members);
  }

  async #untilMajority(): Promise<void> {
    while (this.#holders().length < this.#needed) {
      // The other members will refuse it too, and a silent one would only delay that.
      const refused = this.#legs.find(({ error }) => isNotOpen(error));
      if (refused !== undefined) throw refused.error;
      const running = this.#legs.filter(isRunning);
      const possible = this.#holders().length + running.flatMap(({ members }) => members).length;
      if (possible < this.#needed) throw this.#legs.find(({ state }) => state === 'failed')?.error;
      await Promise.race(running.map(({ ended }) => ended));
    }
  }

  async #waitFor(legs: readonly StreamLeg[], limitMs: number): Promise<void> {
    if (!legs.some(isRunning)) return;
    await within(this.#deps.runtime, limitMs, Promise.all(legs.map(({ ended }) => ended)));
  }

  /** A leader refuses a block that it lacks. The result is the block, if another has taken it. */
  async #waitForLeader(chunks: Chunk[]): Promise<BlockRef | undefined> {
    for (;;) {
      const leaderId = this.#deps.leaderId();
      const leg = this.#legs.find(({ members }) => members.includes(leaderId));
      if (leg?.state !== 'running') return undefined;
      await this.#waitFor([leg], LEADER_WAIT_MS);
      const ref = isRunning(leg) ? await this.#tryCommit(chunks) : undefined;
      if (ref !== undefined) return ref;
    }
  }

  #commit(chunks: Chunk[]): Promise<BlockRef | undefined> {
    const { pipeline, local, commit } = this.#deps;
    const holders = [...this.#holders(), local?.nodeId];
    const isEverywhere = pipeline.members.every(({ id }) => holders.includes(id));
    return isEverywhere ? commit(chunks) : this.#tryCommit(chunks);
  }

  #tryCommit(chunks: Chunk[]): Promise<BlockRef | undefined> {
    return this.#deps.commit(chunks).catch((error) => {
      throwIfClosed(error);
      if (isNotOpen(error)) return undefined;
      throw error;
    });
  }

  /** No member is at fault for a container that is closed, or after an abort. */
  #endLegs(blamesLate: boolean): void {
    const { routes, runtime, pipeline, logger } = this.#deps;
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    for (const leg of this.#legs.filter((one) => !isDone(one))) {
      const isAtFault = isRunning(leg) ? blamesLate : !isNotOpen(leg.error);
      const why = isRunning(leg) ? 'it lags behind the majority' : messageOf(leg.error);
      leg.abandon(why);
      if (!isAtFault || this.#write.signal?.aborted === true) continue;
      routes.lagged(leg.members, runtime.clock.nowMs());
      logger.log('debug', `pipeline ${pipeline.id} has no data stream to ${leg.members}: ${why}`);
    }
  }
}

const isDone = ({ state }: StreamLeg): boolean => state === 'done';
const isRunning = ({ state }: StreamLeg): boolean => state === 'running';
