import { resolve } from 'kontiki/internal';
import * as v from 'valibot';
import type { StatusSource } from '../client/status/status.js';
import type { Scheduler } from '../common/scheduler.js';
import { within } from '../common/time.js';
import { unknownMethod } from '../db/executor.js';
import { isDriveError, permissionAdviceFor } from '../drive/errors.js';
import type { Upkeep } from '../mirror/upkeep.js';
import type { AuditQuery } from '../model/audit-query.js';
import { messageOf, StoreError } from '../model/errors.js';
import { type Finding, finding, type NodeFinding } from '../model/findings.js';
import { AUDIT_QUERY } from '../rpc/api/audit-api.js';
import type { DiskReport } from '../rpc/api/heartbeat-api.js';
import {
  type AddressClaim,
  type BackupOrder,
  type DiskOrder,
  INSPECT_WAIT_MS,
  type NodeDescription,
  type NodeInspection,
  type ScrubAction,
  type ScrubStatus,
} from '../rpc/api/node-api.js';
import type { ControlRequest } from '../rpc/control/control-protocol.js';
import { parser } from '../rpc/control/parse.js';
import type { DatanodeRole } from '../rpc/role.js';
import type { AuditLog } from './audit/audit-log.js';
import { formerFolders, type Inspected, inspect, portFindings } from './health/inspection.js';
import { taskFindings } from './health/task-health.js';
import { mirrorFindings, reportOf } from './metadata/findings.js';
import type { Platform } from './platform.js';
import { storeOwnBackup } from './recovery/own-backups.js';

export interface NodeServiceDependencies extends Pick<Inspected, 'mirror' | 'roles'> {
  readonly upkeep: Pick<
    Upkeep,
    'disputed' | 'shortfall' | 'missingVoter' | 'target' | 'requestScrub'
  >;
  readonly platform: Platform;
  readonly scheduler: Scheduler;
  readonly audit: Pick<AuditLog, 'search'> | undefined;
  readonly zone: string | undefined;
  readonly signal: AbortSignal;
  /** Undefined until the node has found its cluster. */
  client(): StatusSource | undefined;
  describe(): NodeDescription;
  hadLaterMetadata(): boolean;
  onClaim(claim: AddressClaim): Promise<void>;
  /** See `LinkWatch.receive`. */
  onProbe(args: unknown): unknown;
  /** Those of the node's background work. */
  findings(): readonly Finding[];
}

const MAX_UNACCOUNTED = 1000;

/** Without `error`, the examination has timed out. */
function busyFinding(node: string, error: unknown): NodeFinding {
  const why = error === undefined ? ' in time' : `: ${messageOf(error)}`;
  const what = `${node} could not examine its drives${why}`;
  const next =
    permissionAdviceFor(error) ??
    'Repeat the command. A drive that hangs or fails is named within seconds';
  return { ...finding('NodeBusy', { node }, what, next), blocksStop: true, blocksRepair: true };
}

const parsePath = parser<{ path: string }>(v.object({ path: v.pipe(v.string(), v.minLength(1)) }));

const parseClaim = parser<AddressClaim>(v.object({ caller: v.string(), clusterId: v.string() }));

const parseContainer = parser<{ containerId: number }>(
  v.object({ containerId: v.pipe(v.number(), v.safeInteger(), v.minValue(1)) }),
);

const parseBlocks = parser<{ localIds: number[] }>(v.object({ localIds: v.array(v.number()) }));

const parseBackupOrder = parser<BackupOrder>(
  v.object({
    kind: v.picklist(['metadata', 'index']),
    isIndexOnly: v.optional(v.boolean()),
    isOptional: v.optional(v.boolean()),
  }),
);

const parseEmptying = parser<DiskOrder>(
  v.object({ path: v.pipe(v.string(), v.minLength(1)), isEmptying: v.optional(v.boolean()) }),
);

const parseQuery = parser<AuditQuery>(v.object(AUDIT_QUERY));

const parseScrub = parser<{ action: ScrubAction }>(
  v.object({ action: v.picklist(['start', 'cancel', 'show']) }),
);

/** Serves the calls to a node itself; see `rpc/api/node-api.ts`. */
export class NodeService {
  readonly #deps: NodeServiceDependencies;

  constructor(dependencies: NodeServiceDependencies) {
    this.#deps = dependencies;
  }

  async handle({ method, args }: ControlRequest): Promise<unknown> {
    switch (method) {
      case 'describe':
        return this.#deps.describe();
      case 'claimAddress':
        await this.#deps.onClaim(parseClaim(args));
        return {};
      case 'probeLink':
        return this.#deps.onProbe(args);
      case 'inspect':
        return await this.#inspectWithPorts();
      case 'writeOffDisk':
        return await this.#writeOffDisk(resolve(parsePath(args).path));
      case 'searchDisks':
        await this.#deps.roles.datanode?.searchDisks();
        return {};
      case 'removeUnaccounted':
        return await this.#removeUnaccounted(parsePath(args).path);
      case 'restoreBlocks':
        await this.#datanode.restoreBlocks(parseContainer(args).containerId);
        return {};
      case 'findKeptFolders':
        return await this.#datanode.findKeptFolders(parseBlocks(args).localIds);
      case 'storeBackup':
        return await this.#storeBackup(parseBackupOrder(args));
      case 'countBackupSteps':
        return this.#datanode.backups.steps;
      case 'manageDisk':
        return await this.#manageDisk(parseEmptying(args));
      case 'scrub':
        return await this.#scrub(parseScrub(args).action);
      case 'searchAudit':
        return (await this.#deps.audit?.search(parseQuery(args))) ?? { isOn: false, records: [] };
      default:
        throw unknownMethod('node', method);
    }
  }

  /** The ports are checked apart from the drives, so that a busy drive hides no closed port. */
  async #inspectWithPorts(): Promise<NodeInspection> {
    const { address } = this.#deps.describe();
    const [own, ofPorts] = await Promise.all([this.#inspect(), portFindings(address, this.#deps)]);
    return { ...own, findings: [...own.findings, ...ofPorts] };
  }

  async #inspect(): Promise<NodeInspection> {
    const { mirror, upkeep, scheduler, platform, roles } = this.#deps;
    const { id, address } = this.#deps.describe();
    let failure: unknown;
    // A node that rejects this call would be reported as one that does not answer.
    const examined = this.#examineDrives(address).catch((error) => {
      if (!isDriveError(error)) throw error;
      failure = error;
      return undefined;
    });
    const found = await within(platform.runtime, INSPECT_WAIT_MS, examined);
    const ifBusy = () => [busyFinding(address, failure), ...(roles.datanode?.knownFindings ?? [])];
    const { findings = ifBusy(), paths = [], backup } = found ?? {};
    const ofMirror = mirrorFindings(mirror, upkeep, address);
    const ofTasks = taskFindings(scheduler, address);
    const { datanode } = roles;
    return {
      id,
      wallTimeMs: platform.runtime.clock.wallTimeMs(),
      findings: [...findings, ...ofMirror, ...ofTasks, ...this.#deps.findings()],
      tasks: scheduler.tasks.map(({ status }) => status),
      unaccounted: paths.slice(0, MAX_UNACCOUNTED),
      metadata: reportOf(mirror),
      ...(backup && { backupMs: backup.createdMs, backupKeyGeneration: backup.keyGeneration ?? 1 }),
      ...(this.#deps.zone !== undefined && { zone: this.#deps.zone }),
      ...(datanode && { scrub: datanode.scrubber.status, deadBytes: datanode.deadBytes }),
      ...(platform.release && { release: platform.release }),
    };
  }

  async #examineDrives(address: string) {
    const { mirror, platform, roles } = this.#deps;
    const hadLaterMetadata = this.#deps.hadLaterMetadata();
    const findings = await inspect({ address, mirror, platform, roles, hadLaterMetadata });
    // A directory or a disk that cannot be read is among the findings.
    const former = await this.#formerPaths().catch(() => []);
    const backup = await roles.datanode?.backups.latest().catch(() => undefined);
    const paths = [...former, ...((await roles.datanode?.unaccounted()) ?? [])];
    return { findings, paths, backup };
  }

  /** What the node keeps of its former memberships and clusters. */
  async #formerPaths(): Promise<string[]> {
    const { mirror, roles } = this.#deps;
    const backups = (await roles.datanode?.backups.former()) ?? [];
    return [...(await formerFolders(mirror.fileSystem, mirror.root)), ...backups];
  }

  async #storeBackup(order: BackupOrder): Promise<object> {
    const { mirror, roles, signal } = this.#deps;
    const { cluster, id, address, roles: own } = this.#deps.describe();
    const client = this.#deps.client();
    const backups = roles.datanode?.backups;
    if (client === undefined || backups === undefined || cluster === undefined) {
      throw new StoreError('Unavailable', `no datanode runs on ${address}`);
    }
    const node = { id, address, roles: own };
    await storeOwnBackup({ mirror, client, backups, cluster, node, signal }, order);
    return {};
  }

  get #datanode(): DatanodeRole {
    const { datanode } = this.#deps.roles;
    if (datanode !== undefined) return datanode;
    const { address, roles } = this.#deps.describe();
    const reason = roles.includes('datanode') ? 'Unavailable' : 'InvalidArgument';
    throw new StoreError(reason, `no datanode runs on ${address}`);
  }

  async #manageDisk({ path, isEmptying }: DiskOrder): Promise<DiskReport> {
    if (isEmptying !== undefined) await this.#datanode.setDiskEmptying(resolve(path), isEmptying);
    const describe = (): DiskReport => this.#datanode.describeDisk(resolve(path));
    // This updates `keepsData`. It is left to the end, as a failing disk may fail it.
    if (describe().containersLeft === 0) await this.#datanode.unaccounted();
    return describe();
  }

  async #scrub(action: ScrubAction): Promise<ScrubStatus> {
    const { scrubber, backups } = this.#datanode;
    if (action === 'start') await scrubber.request();
    if (action === 'start') this.#deps.upkeep.requestScrub();
    if (action === 'start') backups.requestScrub();
    if (action === 'cancel') await scrubber.cancel();
    return scrubber.status;
  }

  async #writeOffDisk(path: string): Promise<number> {
    const count = (await this.#deps.roles.datanode?.writeOffDisk(path)) ?? 0;
    if (count > 0) return count;
    const what = `${this.#deps.describe().address} lacks no container of a disk at ${path}`;
    const next =
      'Give the path that `status` shows. If that disk is already written off, put an empty ' +
      'directory at its path, or restart the node without that --disk';
    throw new StoreError('InvalidArgument', `${what}. ${next}`);
  }

  async #removeUnaccounted(path: string): Promise<object> {
    const { mirror, roles } = this.#deps;
    const isFormer = (await this.#formerPaths()).includes(path);
    await (isFormer ? mirror.fileSystem.removeTree(path) : roles.datanode?.removeUnaccounted(path));
    return {};
  }
}
