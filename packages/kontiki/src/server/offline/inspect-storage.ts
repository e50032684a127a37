import { messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import { configurationOf } from '../../proto/wire/index.js';
import { EntryKind } from '../../proto/wire/types.js';
import type { RaftConfiguration } from '../../protocol/configuration.js';
import type { TermIndex } from '../../protocol/term-index.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { SimpleSnapshotStorage } from '../../statemachine/simple-snapshot-storage.js';
import { parseSnapshotDirectoryName } from '../../statemachine/snapshot-directory.js';
import { verifyChecksums } from '../../statemachine/state-checksums.js';
import { DURABLE_STATE } from '../../statemachine/state-directory.js';
import { StorageUnavailableError } from '../../storage/errors.js';
import { EndMarker } from '../../storage/log/end-marker.js';
import { loadSegments } from '../../storage/log/load-segments.js';
import { LogMeter } from '../../storage/log/log-meter.js';
import { parseSegmentName } from '../../storage/log/segment-format.js';
import { readIdentityFile } from '../../storage/meta/group-identity-file.js';
import { readOtherHistoryFile } from '../../storage/meta/lineage-file.js';
import { META_FILE, readMetaFile } from '../../storage/meta/raft-meta.js';
import {
  CONFIGURATION_FILE,
  lostMembersError,
  readConfigurationFile,
} from '../../storage/meta/raft-meta-conf.js';
import { join } from '../../storage/paths.js';
import { RetryCacheFiles } from '../../storage/snapshot/retry-cache-files.js';
import { directoryAfterSwap, repairSnapshotSwap } from '../../storage/snapshot/snapshot-swap.js';
import type { RaftMetadata } from '../../storage/types.js';
import { DryRunFileSystem } from './dry-run.js';
import { inspectSnapshots, type SnapshotReport } from './inspect-snapshots.js';
import { readSegment } from './read-segment.js';

/** The dry run's metrics are never read. */
const NO_CLOCK = { nowMs: () => 0, wallTimeMs: () => 0 };

/** One segment file. */
export interface SegmentReport {
  readonly name: string;
  readonly entries: number;
  readonly first: TermIndex | undefined;
  readonly last: TermIndex | undefined;
  readonly fileBytes: number;
}

/** The contents of a group's storage root, and what a server would do with it at startup. */
export interface StorageReport {
  readonly rootDirectory: string;
  readonly metadata: RaftMetadata | undefined;
  /** The latest configuration in raft-meta.conf or the log. */
  readonly configuration: RaftConfiguration | undefined;
  readonly segments: readonly SegmentReport[];
  readonly snapshots: readonly SnapshotReport[];
  /** Corrupt or missing data. */
  readonly problems: readonly string[];
  /** The repairs that a server would make at startup, and the warnings it would log. */
  readonly repairs: readonly string[];
  /** True if the files are intact enough for a start under the default corruption policy. */
  readonly canStart: boolean;
  /** Set if the member has stopped because its group has another history; it does not start. */
  readonly otherHistory?: string;
}

export interface InspectOptions {
  readonly fs: VirtualFileSystem;
}

/**
 * Verifies all checksums and ordering, and does a dry run of a startup. Changes nothing. Rejects
 * with StorageUnavailableError if the directory is not a storage root.
 */
export function inspectStorage(root: string, options: InspectOptions): Promise<StorageReport> {
  return new Inspection(root, options).run({ needsMembers: true });
}

/** The same for a caller that writes a new configuration, so that a lost one is no obstacle. */
export function inspectForRecovery(root: string, options: InspectOptions): Promise<StorageReport> {
  return new Inspection(root, options).run({ needsMembers: false });
}

class Inspection {
  readonly #root: string;
  readonly #current: string;
  readonly #options: InspectOptions;
  readonly #problems = new Set<string>();
  readonly #configurations: RaftConfiguration[] = [];

  constructor(root: string, options: InspectOptions) {
    this.#root = root;
    this.#current = join(root, 'current');
    this.#options = options;
  }

  async run({ needsMembers }: { readonly needsMembers: boolean }): Promise<StorageReport> {
    const { fs } = this.#options;
    if (!(await fs.exists(this.#current))) {
      throw new StorageUnavailableError(
        `${this.#root} is no group's directory: it has no current/`,
      );
    }
    const problem = (text: string) => void this.#problems.add(text);
    const metadata = (await this.#attempt(() => readMetaFile(fs, this.#current)))?.metadata;
    const stored = await readConfigurationFile(fs, this.#current, warningsTo(problem));
    if (stored !== undefined) this.#configurations.push(stored.configuration);
    const identity = await this.#attempt(async () => [await readIdentityFile(fs, this.#current)]);
    const stopped = await this.#attempt(() => readOtherHistoryFile(fs, this.#current));
    const segments = await this.#segments();
    const snapshots = await inspectSnapshots(fs, await this.#machineDirectory(), problem);
    const repairs: string[] = [];
    const isLoadable = await this.#tryStart(snapshots, segments[0]?.first?.index ?? 0, repairs);
    const isPurged = (segments[0]?.first?.index ?? snapshots.length) > 0;
    const hasFile = await fs.exists(join(this.#current, CONFIGURATION_FILE));
    const lacksMembers = needsMembers && isPurged && hasFile && this.#configurations.length === 0;
    if (lacksMembers) problem(lostMembersError(this.#current).message);
    return {
      rootDirectory: this.#root,
      metadata,
      configuration: latest(this.#configurations),
      segments,
      snapshots,
      problems: [...this.#problems],
      repairs,
      canStart: metadata !== undefined && identity !== undefined && isLoadable && !lacksMembers,
      ...(stopped && { otherHistory: stopped.message }),
    };
  }

  /** The directory where a startup would find snapshots, allowing for an interrupted swap. */
  async #machineDirectory(): Promise<string> {
    const { fs } = this.#options;
    const names = (await fs.list(this.#root)).map(({ name }) => name);
    return join(this.#root, directoryAfterSwap(names) ?? 'sm');
  }

  async #attempt<T>(action: () => Promise<T>): Promise<T | undefined> {
    try {
      return await action();
    } catch (error) {
      this.#problems.add(messageOf(error));
      return undefined;
    }
  }

  async #segments(): Promise<SegmentReport[]> {
    const { fs } = this.#options;
    const names = (await fs.list(this.#current)).flatMap(
      ({ name, isDirectory }) => (isDirectory ? undefined : parseSegmentName(name)) ?? [],
    );
    const reports: SegmentReport[] = [];
    for (const { name } of names.sort((a, b) => a.startIndex - b.startIndex)) {
      reports.push(await this.#segment(name));
    }
    return reports;
  }

  async #segment(name: string): Promise<SegmentReport> {
    const path = join(this.#current, name);
    let entries = 0;
    let first: TermIndex | undefined;
    let last: TermIndex | undefined;
    const read = await this.#attempt(() =>
      readSegment(path, {
        ...this.#options,
        onEntry: (entry) => {
          entries += 1;
          last = { term: entry.term, index: entry.index };
          first ??= last;
          if (entry.kind === EntryKind.CONFIGURATION) {
            this.#configurations.push(configurationOf(entry));
          }
        },
      }),
    );
    if (read?.corruption !== undefined) this.#problems.add(read.corruption.message);
    return { name, entries, first, last, fileBytes: read?.fileBytes ?? 0 };
  }

  /** Loads the directory with the production code, discarding all writes. */
  async #tryStart(
    snapshots: readonly SnapshotReport[],
    startIndex: number,
    repairs: string[],
  ): Promise<boolean> {
    const fs = new DryRunFileSystem(this.#options.fs);
    const logger = warningsTo((text) => repairs.push(text));
    const directory = await this.#machineDirectory();
    const latest = await this.#attempt(() =>
      new SimpleSnapshotStorage(directory, { fs }).loadLatest(),
    );
    const multiFile = snapshots.findLast(({ name }) => parseSnapshotDirectoryName(name));
    const indices = [latest, multiFile].flatMap((found) => found?.termIndex.index ?? []);
    const known = indices.length === 0 ? undefined : Math.max(...indices);
    const database = join(directory, DURABLE_STATE);
    const hasDatabase = await fs.exists(database);
    const isLost = hasDatabase && startIndex > 0 && (await fs.list(database)).length === 0;
    if (isLost) this.#problems.add(`${database} is empty, and the log begins at ${startIndex}`);
    else if (hasDatabase) {
      repairs.push(`only the server can tell whether ${database} opens, and belongs to this log`);
    } else if (known === undefined && snapshots.length === 0 && startIndex > 0) {
      // A snapshot may still exist: a state machine can give its files any name.
      repairs.push(`the log begins at ${startIndex}: the state machine has to have a snapshot`);
    }
    const snapshotIndex = known ?? (snapshots.length === 0 ? startIndex - 1 : undefined);
    const storage = {
      rootDirectory: this.#root,
      stateMachineDirectory: join(this.#root, 'sm'),
      temporaryDirectory: join(this.#root, 'tmp'),
    };
    const loaded = await this.#attempt(async () => {
      if (await fs.exists(join(this.#current, `${META_FILE}.tmp`))) {
        await fs.unlink(join(this.#current, `${META_FILE}.tmp`));
      }
      await verifyChecksums(this.#options.fs, database);
      await repairSnapshotSwap({ storage, fs, logger });
      if ((snapshotIndex ?? -1) >= 0) {
        const current = { currentDirectory: this.#current };
        await new RetryCacheFiles({ storage: current, fs, logger }).checkVersions();
      }
      return loadSegments({
        endMarker: new EndMarker(fs, this.#current, true),
        directory: this.#current,
        config: { corruptionPolicy: 'EXCEPTION' },
        snapshotIndex: snapshotIndex ?? -1,
        fs,
        logger,
        nowText: 'NOW',
        meter: new LogMeter(NO_CLOCK),
      });
    });
    repairs.push(...fs.changes);
    // The state machine would refuse this snapshot. The mismatch is already listed in `problems`.
    const isCorrupt = snapshots.some(
      ({ termIndex, digest }) => termIndex.index === known && digest === 'differs',
    );
    return loaded !== undefined && !isCorrupt && !isLost;
  }
}

function warningsTo(take: (text: string) => void): Logger {
  return {
    isEnabled: (level) => level === 'warn' || level === 'error',
    log: (level, text) => {
      if (level === 'warn' || level === 'error') take(text);
    },
  };
}

function latest(configurations: readonly RaftConfiguration[]): RaftConfiguration | undefined {
  return configurations.reduce<RaftConfiguration | undefined>(
    (best, one) => (best === undefined || one.index >= best.index ? one : best),
    undefined,
  );
}
