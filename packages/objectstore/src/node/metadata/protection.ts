/** Gives a node's metadata the copies that its policy asks for, and holds writes until then. */
import type { Logger, Runtime } from 'kontiki';
import type { Scheduler } from '../../common/scheduler.js';
import { sleep, within } from '../../common/time.js';
import { Upkeep, type Wish } from '../../mirror/upkeep.js';
import { type StoreError, withNextStep } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import { codeOf } from '../../model/redundancy.js';
import type { DatanodeRole, ServiceRole } from '../../rpc/role.js';
import type { NodeOptions } from '../config/options.js';
import { datanodeSettingsOf } from '../roles.js';
import type { NodeDirectory } from '../startup/node-file.js';
import type { NodeRecord } from '../startup/node-record.js';
import { admissionTo } from './admission.js';
import { copiesFor, isIndispensable, isSoleVoter } from './wish.js';

interface Dependencies {
  readonly options: NodeOptions;
  readonly directory: NodeDirectory;
  readonly roles: { om?: ServiceRole; scm?: ServiceRole; datanode?: DatanodeRole };
  readonly scheduler: Scheduler;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  record(): NodeRecord;
}

/** How long a start waits for the copies that replace those of failed drives. */
const REPLACEMENT_WAIT_MS = 5000;
const POLL_MS = 100;
const GROWING = 'writes wait while the metadata is copied to as many drives as the policy needs';
const FULL = 'full drives leave the metadata with fewer copies than the policy needs';
const FREE_SPACE =
  'Free space on the drive that `status` names, add a disk, or set scm.allowsLessProtection=true';

export class Protection {
  readonly upkeep: Upkeep;
  readonly #deps: Dependencies;
  /** That of the last shards and replicas that the node has had. */
  #dataParity: number | undefined;
  #knowsPolicy = false;

  constructor(deps: Dependencies) {
    const { directory, roles, runtime, logger, record } = deps;
    const { mirror } = directory;
    const { diskCheckMs: checkMs, scrubIntervalMs } = datanodeSettingsOf(deps.options);
    this.#deps = deps;
    this.upkeep = new Upkeep({
      ...{ mirror, runtime, logger, checkMs, scrubIntervalMs },
      task: deps.scheduler.task('metadata-scrub'),
      wish: () => this.#wish(),
      admissionTo: (place) =>
        admissionTo(place, mirror, {
          nodeIds: () => [record().id, record().diskOwnerId ?? []].flat(),
          ownsDisk: (id) => roles.datanode?.ownsDisk(id) === true,
        }),
      beforeSecondCopy: () => directory.raiseFormat().then(() => record().id),
    });
  }

  /**
   * Why the OM confirms no such command now (spec: O-87e). Other voters would hold copies of
   * theirs. Full drives stop only uploads, since a start and a deletion need the other commands.
   */
  refusal(isUpload = false): StoreError | undefined {
    const { roles, options } = this.#deps;
    const isSole = roles.om === undefined ? !this.#knowsPolicy : isSoleVoter(roles.om);
    if (!isSole) return undefined;
    if (!this.#knowsPolicy) return withNextStep('Unavailable', 'the node is starting', 'Try again');
    const { shortfall } = this.upkeep;
    if (shortfall === undefined) return undefined;
    const needsSpace = isUpload && options.scm?.settings?.allowsLessProtection !== true;
    if (shortfall !== 'growing' && !needsSpace) return undefined;
    this.upkeep.adjustSoon();
    return shortfall === 'full'
      ? withNextStep('ClusterFull', FULL, FREE_SPACE)
      : withNextStep('Unavailable', GROWING, 'Try again: `status` shows how far it is');
  }

  get findings(): Finding[] {
    if (this.refusal(true)?.reason !== 'ClusterFull') return [];
    return [finding('ClusterFull', {}, `Uploads are refused: ${FULL}`, FREE_SPACE)];
  }

  /** Call it once the SCM has answered, and so has applied its log. */
  async untilMirrored(): Promise<void> {
    const { runtime, logger, signal } = this.#deps;
    const { upkeep } = this;
    this.#knowsPolicy = true;
    const twice = upkeep.adjust().then(() => upkeep.adjust());
    // The next check tries again, and logs a failure.
    const ballast = () => Promise.allSettled([upkeep.adjustBallast()]);
    await within(runtime, REPLACEMENT_WAIT_MS, twice.then(ballast));
    if (this.refusal() !== undefined) logger.log('warn', `the start and all ${GROWING}`);
    while (this.refusal() !== undefined) await sleep(runtime, POLL_MS, signal);
  }

  /**
   * The metadata must survive as many losses of drives as the data that depends on it (spec: O-87).
   * Where other nodes have all of that, one copy in `--dir` is enough, and the logs then wait for
   * no slower drive. Until it knows the policy, the node keeps what it has.
   */
  #wish(): Wish | undefined {
    const { om, scm, datanode } = this.#deps.roles;
    const { mirror } = this.#deps.directory;
    if (datanode === undefined) return undefined;
    const isAlone = [om, scm].some((role) => role !== undefined && isIndispensable(role));
    this.#dataParity = datanode.parity?.[isAlone ? 'most' : 'own'] ?? this.#dataParity;
    const policy = om !== undefined && isSoleVoter(om) ? scm?.policy : undefined;
    const least = this.#knowsPolicy ? (codeOf(policy)?.m ?? 0) : mirror.copies.wanted - 1;
    const parity = Math.max(least, this.#dataParity ?? 0);
    return { copies: copiesFor(parity, mirror), disks: datanode.metadataDisks };
  }
}
