import { Scheduler } from '../../common/scheduler.js';
import type { Leadership } from '../../db/group-leader.js';
import type { ReplicatedService, ServiceContext } from '../../db/replicated-service.js';
import type { NodeRef } from '../../model/blocks.js';
import { type StoreError, withNextStep } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import { describeDoubt } from '../../rpc/api/clock-doubt.js';
import type { ClockDoubt, OmCommands, OmQueries } from '../../rpc/api/om-api.js';
import type { OmKeys } from '../../rpc/api/protection-api.js';
import type { ScmClient } from '../../rpc/api/scm-api.js';
import type { ResultOf } from '../../rpc/control/service.js';
import type { FileSettler } from '../file-settler.js';
import type { BlockAccess } from '../inline-moves.js';
import type { InternalCommands } from '../methods/internal.js';
import type { OmCounters } from '../metrics.js';
import type { OmSettings } from '../settings.js';
import type { ProviderIo } from '../sign-in/provider-io.js';
import { SignInCalls } from '../sign-in/sign-in-calls.js';
import { BlockHolds } from '../site/block-holds.js';
import type { SiteCommands } from '../site/commands.js';
import type { SiteHost, SiteLeader, SiteService } from '../site/host.js';
import { countersOf } from '../state/counters.js';
import type { Keyring } from '../state/keyring.js';
import { isReadOnlySite, SITE } from '../state/site-tables.js';
import { TRUSTED_TIME } from '../state/tables.js';
import { ClusterTime } from './cluster-time.js';
import { EventDelivery, type PostJson } from './event-delivery.js';
import { InlineQueue } from './inline-queue.js';
import { KeyRotation } from './key-rotation.js';
import { LifecycleSweep } from './lifecycle-sweep.js';
import {
  collectGarbage,
  expireAllocations,
  type Maintenance,
  purgeBlocks,
  repeat,
} from './maintenance.js';
import { continueRestores, runSnapshotSchedules } from './snapshot-work.js';
import { TimeNotes } from './time-notes.js';
import { sweepTrash, trashPauseMs, trashTimesOf } from './trash-sweep.js';

export interface OmLeaderDependencies {
  readonly context: ServiceContext & {
    readonly scm: ScmClient;
    readonly isMasterKeyOnDemand?: boolean | undefined;
    readonly isMasterKeyLost?: boolean | undefined;
    readonly postJson?: PostJson | undefined;
    readonly providerIo?: ProviderIo | undefined;
    readonly audit?: Maintenance['audit'];
    readonly access?: BlockAccess | undefined;
    readonly site?: SiteService | undefined;
  };
  readonly service: ReplicatedService<OmCommands & InternalCommands & SiteCommands, OmQueries>;
  readonly leadership: Leadership;
  readonly settings: OmSettings;
  readonly keyring: Keyring;
  readonly counters: OmCounters;
  readonly files: Pick<FileSettler, 'recoverAll' | 'settleAll' | 'settleBucket'> | undefined;
}

const CALL_TIMEOUT_MS = 1500;
const PROVIDER_INTERVAL_MS = 10_000;
const SHORT_OF_SPACE = 'too little space is left for the metadata in';
const FREE_SPACE = 'Free space there. Deleting objects helps only if they take up that drive';

/** Work that changes carried rows rests while the store is a standby, or has retired. */
function ifWritable(round: (work: Maintenance) => Promise<void>): typeof round {
  const guarded: typeof round = async (work) => {
    if (!work.read(isReadOnlySite)) await round(work);
  };
  return Object.defineProperty(guarded, 'name', { value: round.name });
}

/** What a member of the OM does for the time of one leadership. */
export class OmLeader {
  readonly time: ClusterTime;
  readonly keys: KeyRotation;
  readonly inline: InlineQueue | undefined;
  /** Absent on a platform that cannot send events. */
  readonly events: EventDelivery | undefined;
  /** Absent on a platform that cannot reach providers. */
  readonly signIns: SignInCalls | undefined;
  /** Keeps the copy at another site, or follows it. */
  readonly site: SiteLeader | undefined;
  readonly #holds = new BlockHolds(
    () => this.#work.now(),
    () => this.inline?.isClusterFull === true,
  );
  readonly #deps: OmLeaderDependencies;
  readonly #work: Maintenance;
  #doubtKind: ClockDoubt['kind'] | undefined;

  constructor(deps: OmLeaderDependencies) {
    const { context, service, leadership, settings, keyring, counters } = deps;
    const time = new ClusterTime({
      clock: context.runtime.clock,
      settings,
      storedMs: service.database.get(TRUSTED_TIME, ''),
      voterClocks: () => leadership.voterClocks,
    });
    leadership.timeMs = () => time.nowMs();
    this.time = time;
    this.#deps = deps;
    this.#work = {
      om: service,
      scm: context.scm,
      settings,
      counters,
      audit: context.audit,
      signal: leadership.signal,
      read: (body) => service.database.read(body),
      now: () => Math.floor(time.nowMs()),
      doubt: () => time.doubt(),
      heldSinceMs: () => this.#holds.sinceMs,
    };
    const { access, runtime, logger, postJson, providerIo: io } = context;
    this.signIns = io && new SignInCalls({ work: this.#work, om: service, keyring, runtime, io });
    this.events = postJson && new EventDelivery(this.#work, { keyring, runtime, logger, postJson });
    const voters = () => service.voters.length;
    this.inline = access && new InlineQueue(this.#work, { access, runtime, logger, voters });
    this.keys = new KeyRotation(this.#work, {
      keyring,
      isOnDemand: context.isMasterKeyOnDemand ?? false,
      isLost: context.isMasterKeyLost ?? false,
      members: () => service.members,
      masterKeyIdsOf: (member) => this.#masterKeyIdsOf(member),
    });
    this.site = context.site?.lead(this.#siteHost());
  }

  get hasEnded(): boolean {
    return this.#work.signal.aborted;
  }

  /** Why no upload may begin now. Those that have begun may still commit (spec: O-88c). */
  refusalOfUploads(): StoreError | undefined {
    const lack = this.#lackOfSpace();
    return lack === undefined ? undefined : withNextStep('ClusterFull', lack, FREE_SPACE);
  }

  get findings(): Finding[] {
    const lack = this.#lackOfSpace();
    return lack ? [finding('ClusterFull', {}, `Uploads are refused: ${lack}`, FREE_SPACE)] : [];
  }

  /** Does the background work until the leadership ends. */
  async run(): Promise<void> {
    const work = this.#work;
    const { context, leadership } = this.#deps;
    const { maintenanceIntervalMs: intervalMs, lifecycleIntervalMs, dayMs } = work.settings;
    const { scheduler = new Scheduler(context.runtime) } = context;
    let lifecycle: { serial: number | undefined; sweep: LifecycleSweep } | undefined;
    const sweepLifecycle = (): Promise<void> => {
      // What a sweep remembers is wrong after the store has followed a copy.
      const serial = work.read((rows) => rows.get(SITE, '')?.serial);
      if (lifecycle === undefined || lifecycle.serial !== serial) {
        lifecycle = { serial, sweep: new LifecycleSweep(work, scheduler.task('lifecycle')) };
      }
      return lifecycle.sweep.run();
    };
    const notes = new TimeNotes(work);
    const watchClock = () => this.#watchClock(notes);
    const keepKeysAndWebhooks = async (): Promise<void> => {
      if (leadership.level < 2) return;
      await this.events?.maintain();
      await this.keys.maintain();
    };
    const watchPipelines = async () => await this.inline?.watchPipelines();
    const moveInlineBytes = async () => await this.inline?.moveRemaining();
    const trash = trashTimesOf(work.settings);
    const emptyTrash = async (): Promise<void> => {
      if (leadership.level >= 2) await sweepTrash(work);
    };
    const recoverFiles = async (): Promise<void> => {
      if (work.read(countersOf).openKeys > 0) await this.#deps.files?.recoverAll(work.signal);
    };
    const takeSnapshots = () => runSnapshotSchedules(work, this.#deps.files);
    const watchProviders = async () => await this.signIns?.maintain();
    await Promise.all([
      repeat(work, context, intervalMs, ifWritable(recoverFiles)),
      repeat(work, context, intervalMs, watchPipelines),
      repeat(work, context, intervalMs, ifWritable(moveInlineBytes)),
      repeat(work, context, intervalMs, watchClock),
      repeat(work, context, intervalMs, expireAllocations),
      repeat(work, context, intervalMs, ifWritable(collectGarbage)),
      repeat(work, context, intervalMs, purgeBlocks),
      repeat(work, context, intervalMs, ifWritable(continueRestores)),
      repeat(work, context, intervalMs, ifWritable(takeSnapshots)),
      repeat(work, context, intervalMs, keepKeysAndWebhooks),
      repeat(work, context, Math.min(lifecycleIntervalMs, dayMs / 2), ifWritable(sweepLifecycle)),
      this.signIns && repeat(work, context, PROVIDER_INTERVAL_MS, ifWritable(watchProviders)),
      trash && repeat(work, context, trashPauseMs(work.settings, trash), ifWritable(emptyTrash)),
      this.site?.run(),
    ]);
    await this.events?.ended();
  }

  #lackOfSpace(): string | undefined {
    const folders = this.hasEnded ? undefined : this.#deps.leadership.shortOfSpace;
    return folders && `${SHORT_OF_SPACE} ${folders}`;
  }

  #siteHost(): SiteHost {
    const { context, service, leadership, keyring } = this.#deps;
    const { read, now, signal } = this.#work;
    return {
      clusterId: context.clusterId,
      signal,
      keyring,
      om: service,
      read,
      now,
      isTimeInDoubt: () => this.time.doubt() !== undefined,
      level: () => leadership.level,
      members: () => service.members,
      requireSharedMasterKey: () => this.keys.requireShared(),
      settleFiles: async () => await this.#deps.files?.settleAll(),
      holdBlocks: () => this.#holds.add(),
    };
  }

  async #watchClock(notes: TimeNotes): Promise<void> {
    const doubt = this.time.doubt();
    if (doubt !== undefined && doubt.kind !== this.#doubtKind) {
      const { what, next } = describeDoubt(doubt);
      this.#deps.context.logger.log('warn', `${what}. ${next}`);
    }
    this.#doubtKind = doubt?.kind;
    const { level } = this.#deps.leadership;
    if (level >= 2) await notes.note(level);
  }

  async #masterKeyIdsOf({ id, address }: NodeRef): Promise<readonly string[]> {
    const { connections, clusterId, node } = this.#deps.context;
    if (id === node.id) return this.#deps.keyring.ids;
    const call = { service: 'om', method: 'describeMasterKeys', requestId: '-', args: {} } as const;
    const { signal } = this.#work;
    const reply = await connections.send(address, { clusterId, ...call }, CALL_TIMEOUT_MS, signal);
    return (reply as ResultOf<OmKeys, 'describeMasterKeys'>).ids;
  }
}
