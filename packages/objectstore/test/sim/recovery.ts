/**
 * What must hold once the faults have ended: every object can be read or is reported as lost, the
 * redundancy returns, and deleting everything frees all space.
 */
import type { ClusterStatus, Finding, FsckReport } from '#src/index.js';
import { hasCode } from '#src/model/findings.js';
import { leftFolder } from './invariants/folders.js';
import { leftInlineBytes } from './invariants/inline-bytes.js';
import { clearSnapshots } from './invariants/snapshots.js';
import { SYNC_REF, unsettledFile } from './invariants/synced-files.js';
import { askGate, readStatus, repair } from './operator.js';
import { Repairs } from './repairs.js';
import type { Run } from './run.js';
import { pick } from './scenario.js';
import { clearBucket, emptyBuckets, listAll } from './workload/buckets.js';
import { type Client, command } from './workload/client.js';
import { type Copy, copiesOf, describeBlock, holdersOf } from './workload/copies.js';
import { split, storeEndpoint } from './workload/endpoints.js';
import { FAILED } from './workload/history.js';
import { isFullyCoded, survivesOne } from './workload/pieces.js';
import { undeliveredEvent } from './workload/protection.js';
import { leftInTrash } from './workload/trash.js';

const STEP_MS = 1000;
/** Above the longest pause of the store, which is that before it tidies a container again. */
const WITHIN_MS = 70_000;
/** A cluster whose tolerance was exceeded may never answer, so it gets less time. */
const HOPELESS_MS = 12_000;

const LOSS_CODES = [
  'NoReplica',
  'TooFewShards',
  'ReplicasCorrupt',
  'ShardsCorrupt',
  'ReplicasLacking',
  'ShardsLacking',
] as const;

type Check = (status: ClusterStatus) => Promise<string | undefined>;

/** Whether the loss of these containers explains a finding. Most findings only count them. */
function isExplained(finding: Finding, lostIds: readonly number[]): boolean {
  if (hasCode(finding, 'CopyFailed')) return lostIds.includes(finding.fields.containerId);
  if (hasCode(finding, 'BlocksLost')) return lostIds.length > 0;
  return hasCode(finding, ...LOSS_CODES) && finding.fields.containers <= lostIds.length;
}

export class Recovery {
  readonly #run: Run;
  readonly #repairs: Repairs;
  /** The keys that have been read, or were found to be lost. */
  readonly #checked = new Set<string>();
  #unreportedCount = 0;
  #leakChecks = 0;

  constructor(run: Run) {
    this.#run = run;
    this.#repairs = new Repairs(run);
  }

  async run(): Promise<void> {
    const run = this.#run;
    if (!(await this.#until('recovery', () => this.#unreadKey()))) return;
    if (!(await this.#until('events', async () => undeliveredEvent(run)))) return;
    const settled = () => this.#ask((client) => unsettledFile(run, client));
    if (run.syncedFiles.length > 0 && !(await this.#until('synced files', settled))) return;
    const cleared = () => this.#ask((client) => clearSnapshots(run, client));
    if (run.snapshotBuckets.length > 0 && !(await this.#until('snapshots', cleared))) return;
    // The manual has no steps short of a restore that make such a cluster healthy again.
    if (!run.tolerance.expectsRecovery()) return;
    await askGate(run, pick(run.random, run.nodes));
    if (!(await this.#until('redundancy', (status) => this.#lackOfRedundancy(status)))) return;
    const { findings = [] } = (await readStatus(run)) ?? {};
    if (findings.some((one) => hasCode(one, 'ReplicasCorrupt', 'ShardsCorrupt'))) await repair(run);
    run.note('fault', 'the operator deletes everything');
    run.history.isOver = true;
    if (await this.#until('no leaks', () => this.#leak())) run.reach('all space freed');
  }

  /** Repeats a check, with the operator's repairs, until it finds no problem. */
  async #until(invariant: string, check: Check): Promise<boolean> {
    const run = this.#run;
    const startMs = run.nowMs;
    for (;;) {
      const status = await readStatus(run);
      const down = run.nodes.find(({ isReady }) => !isReady);
      let problem: string | undefined;
      if (status?.om === undefined || status.storage === undefined) {
        problem = `the store does not answer: ${status?.findings[0]?.what ?? 'no node does'}`;
      } else if (down !== undefined && run.tolerance.expectsRecovery())
        problem = `${down.host} is not ready`;
      else problem = (await this.#keptCopy(status)) ?? (await check(status));
      if (problem === undefined) return true;
      const waitedMs = run.nowMs - startMs;
      const isOutage =
        status?.om === undefined || status.storage === undefined || down !== undefined;
      if (isOutage && !run.tolerance.expectsRecovery() && waitedMs > HOPELESS_MS) return false;
      if (waitedMs > WITHIN_MS) {
        run.fail(invariant, `${Math.round(waitedMs / 1000)} s after the faults, ${problem}`);
        return false;
      }
      await this.#repairs.next(status);
      await run.sleep(STEP_MS);
    }
  }

  /** A copy at another site has findings of its own, and a restore can bring it back. */
  async #keptCopy({ site }: ClusterStatus): Promise<string | undefined> {
    if (site === undefined) return undefined;
    const { error } = await command(this.#run, ({ store }) => store.admin.site.remove());
    return error?.message ?? 'the store has kept a copy until now';
  }

  async #ask(use: (client: Client) => Promise<string | undefined>): Promise<string | undefined> {
    const { result, error } = await command(this.#run, use);
    return error?.message ?? result;
  }

  /** Reads every key that was written or is listed. One that is lost must be reported. */
  #unreadKey(): Promise<string | undefined> {
    const run = this.#run;
    return this.#ask(async (client) => {
      const endpoint = storeEndpoint(client);
      const all = new Set([...run.history.written.keys(), ...(await listAll(endpoint))]);
      const keys = [...all].filter((key) => !this.#checked.has(key));
      const values = await Promise.all(
        keys.map((key) => run.history.get(endpoint.name, key, () => endpoint.get(key))),
      );
      const unread = keys.filter((_, n) => values[n] === FAILED);
      for (const key of keys) if (!unread.includes(key)) this.#checked.add(key);
      return unread.length === 0 ? undefined : await this.#judgeUnread(client, unread);
    });
  }

  async #judgeUnread({ store }: Client, keys: readonly string[]): Promise<string | undefined> {
    const run = this.#run;
    const report = await store.admin.fsck();
    const { findings = [] } = (await readStatus(run)) ?? {};
    const isExcused = (key: string): boolean =>
      [...(run.history.written.get(key) ?? [])].some((value) => run.ledger.mayBeLost(value));
    const unexcused = keys.find((key) => !isExcused(key));
    if (unexcused !== undefined) {
      return `${unexcused} cannot be read, although no fault took its last copy`;
    }
    const named = JSON.stringify(report.lostKeys);
    // `fsck` compares ids and lengths. Two blocks share an id only where a fault has undone O-17.
    const hasNamesake = (key: string): boolean =>
      [...(run.history.written.get(key) ?? [])].some((value) => run.ledger.sharesId(value));
    const recorded = JSON.stringify(report.recordedLosses ?? []);
    const due = keys.filter((key) => !hasNamesake(key) && !recorded.includes(`"${split(key)[1]}"`));
    const unnamed = due.find((key) => !named.includes(`"${split(key)[1]}"`));
    if (unnamed !== undefined) return this.#unreported(`fsck does not name ${unnamed}`);
    if (due.length > 0 && !findings.some(({ severity }) => severity === 'error')) {
      return this.#unreported(`status shows no error for ${due[0]}`);
    }
    run.reach('loss reported');
    for (const key of keys) this.#checked.add(key);
    return undefined;
  }

  /** A key may also be unreadable for a moment, so only a report that stays away is a violation. */
  #unreported(what: string): string {
    if (++this.#unreportedCount > 4)
      this.#run.fail('reported losses', `${what}, which cannot be read`);
    return what;
  }

  async #lackOfRedundancy(status: ClusterStatus): Promise<string | undefined> {
    const { storage } = status;
    const run = this.#run;
    // This also lets the datanodes find the flipped bits that nobody has read.
    const { result: report, error } = await command(run, ({ store }) => store.admin.fsck());
    if (report === undefined) return `fsck fails: ${error.message}`;
    const lost = new Set(
      run.ledger.needed.filter((one) => one.mayBeLost).map((one) => one.containerId),
    );
    const placeOf = ({ volume }: Copy) => (storage?.replicas === 1 ? volume : volume.owner);
    for (const block of run.ledger.needed) {
      if (!block.isCommitted || block.mayBeLost) continue;
      const copies = copiesOf(block, run.volumes);
      if (isFullyCoded(block, copies) && survivesOne(block, copies, placeOf)) continue;
      const { size } = holdersOf(copies);
      if (size < (storage?.replicas ?? 1)) return `${describeBlock(block)} has ${size} copies`;
    }
    const corrupt = report.problems.find(
      ({ kind, containerId, localId = -1 }) =>
        kind === 'corrupt' &&
        !lost.has(containerId) &&
        run.ledger.find({ containerId, localId })?.isCommitted,
    );
    if (corrupt !== undefined) return `fsck finds: ${JSON.stringify(corrupt)}`;
    const needsRepair = report.counts.leaked + report.counts.lost > 0 && run.operator.hasRestored;
    if (needsRepair) await repair(run);
    return await this.#ask((client) => this.#unexplained(client, status, report));
  }

  /** What `status` or `fsck` finds, apart from the containers that a fault has destroyed. */
  async #unexplained(
    { cluster }: Client,
    { findings, storage }: ClusterStatus,
    report: FsckReport,
  ): Promise<string | undefined> {
    const { tolerance } = this.#run;
    const isLost = ({ containerId }: { containerId: number }) => tolerance.mayBeLost(containerId);
    const { items } = await cluster.scm.call('listContainers', { limit: 1000 });
    // The SCM remembers a missing container that no key needs. If one does, `status` says so.
    const unhealthy = items.find(
      (one) => !['healthy', 'missing'].includes(one.health) && !isLost(one),
    );
    if (unhealthy !== undefined) return `container ${unhealthy.containerId} is ${unhealthy.health}`;
    const lostIds = items.filter(isLost).map(({ containerId }) => containerId);
    const unconverted = storage?.redundancy?.unconverted ?? 0;
    if (unconverted > lostIds.length)
      return `${unconverted} containers do not have the encoding of their policy`;
    const finding = findings.find((one) => !isExplained(one, lostIds));
    if (finding !== undefined) return `status finds: ${finding.what}`;
    const problem = report.problems.find((one) => !isLost(one));
    if (problem !== undefined) return `fsck finds: ${JSON.stringify(problem)}`;
    return undefined;
  }

  async #leak(): Promise<string | undefined> {
    const run = this.#run;
    const problem = await this.#ask(async (client) => {
      await emptyBuckets(client);
      // A write that its client had given up may have taken effect after these were cleared.
      const others = ++this.#leakChecks > 10 ? [...run.snapshotBuckets, SYNC_REF.bucket] : [];
      for (const bucket of others) await clearBucket(client, bucket);
      return await leftInTrash(run, client);
    });
    if (problem !== undefined) return problem;
    const [block] = run.ledger.needed;
    if (block !== undefined) return `the OM has not freed ${describeBlock(block)}`;
    for (const volume of run.nodes
      .filter(({ mayLeak }) => !mayLeak)
      .flatMap((one) => one.volumes)) {
      const [path] = volume.blockFiles.find(([, file]) => file.sizeBytes > 0) ?? [];
      if (path !== undefined) return `${volume.name}${path} is still there`;
    }
    return leftFolder(run) ?? leftInlineBytes(run);
  }
}
