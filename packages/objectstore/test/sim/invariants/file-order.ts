/**
 * The small files and the folders of a node change in an order that survives a power failure at any
 * step. `index-order.ts` has the same for blocks and logs.
 */
import { posix } from 'node:path';
import { SimInode } from 'kontiki/internal/simulator';
import { APPLIED, CONTAINERS, INDEX_ID, MARKS, PIPELINES } from '#src/datanode/storage/rows.js';
import { numberKey } from '#src/db/keys.js';
import { STAMP_FILE } from '#src/mirror/roster.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { HOME, type Machine } from '../world/machine.js';
import { changesOf, durableRow } from './index-rows.js';

const NAME = 'order of writes';
/** Far above the time for a series of renames into one folder. */
const FSYNC_WITHIN_MS = 50;

/**
 * The library orders its own files, and the name of a copied block is fsynced with the index. A
 * folder that a repair renames is about to be removed.
 */
const isStoreFile = (path: string): boolean =>
  !/\/raft\/|\/update\/\d+$|\.block\.new$|\/containers\/\d+(\.removed)*$/.test(path);

/** A node fsyncs the folder into which it has renamed a file, before it creates another there. */
export function renames(run: Run): Observer {
  /** For each process, the last rename in each folder whose fsync has not begun. */
  const unsynced = new WeakMap<object, Map<string, { readonly to: string }>>();
  const check = (machine: Machine, folder: string): void => {
    const path = unsynced.get(machine.process ?? run)?.get(folder)?.to;
    if (path === undefined || machine.locate(folder)[0].hasFailed) return;
    run.fail(NAME, `${machine.host} has renamed a file to ${path}, and does not fsync its folder`);
  };
  return {
    onRenamed(machine, from, to) {
      const { process } = machine;
      if (process === undefined || !isStoreFile(from) || to.includes('/copy.former-')) return;
      const folder = posix.dirname(to);
      const targets = unsynced.get(process) ?? new Map<string, { readonly to: string }>();
      // A later rename to the same path has its own time.
      const rename = { to };
      unsynced.set(process, targets.set(folder, rename));
      // The second timer gives a process that was paused meanwhile its time.
      const later = (action: () => void) => process.timers.schedule(FSYNC_WITHIN_MS, action);
      later(() => later(() => targets.get(folder) === rename && check(machine, folder)));
    },
    onDirectorySync: ({ process }, path) => unsynced.get(process ?? run)?.delete(path),
    onCreate(machine, path) {
      const folder = posix.dirname(path);
      const pending = unsynced.get(machine.process ?? run)?.get(folder)?.to;
      // A copy may fail amid any series of renames, and the roster that drops it relies on none.
      const stamp = `${folder}/${STAMP_FILE}`;
      if (path !== `${stamp}.new` || pending === stamp) check(machine, folder);
    },
  };
}

/** Nothing is put on a disk for a container, a pipeline or an index that a crash could forget. */
export function rowsBeforeFiles(run: Run): Observer {
  const fail = ({ host }: Machine, path: string, what: string): void =>
    run.fail(NAME, `${host} writes ${path} before its index durably has ${what}`);
  return {
    onCreate(machine, path) {
      if (!machine.databases.has('datanode')) return;
      const [, containerId] = /\/containers\/(\d+)\/[^/]+$/.exec(path) ?? [];
      const [, pipelineId] = /\/datanode\/raft\/([^/]+)\/current\//.exec(path) ?? [];
      const isOwn = path.startsWith(`${machine.metadata}/datanode/`);
      if (containerId !== undefined && machine.has(posix.dirname(path))) {
        const row = durableRow(machine, ['datanode', CONTAINERS], numberKey(Number(containerId)));
        if (row === undefined) fail(machine, path, 'that container');
      } else if (pipelineId && isOwn && !durableRow(machine, ['datanode', PIPELINES], pipelineId)) {
        fail(machine, path, 'that pipeline');
      } else if (path.endsWith('/disk.json.new')) {
        if (!durableRow(machine, ['datanode', INDEX_ID], '')) fail(machine, path, 'an id');
      }
    },
    onLog(machine, _level, _message, _error, event) {
      if (event?.code !== 'snapshot-taken' || event.nodeRole !== 'datanode') return;
      const { index } = event;
      const group = event.group?.slice('group-'.length);
      if (group === undefined) return;
      const [volume, path] = machine.locate(`${machine.metadata}/datanode/raft`);
      const names = volume.tree.find(path) ? [...volume.tree.folder(path).entries.keys()] : [];
      const id = names.find((name) => name.endsWith(group.toLowerCase()));
      if (id === undefined) return;
      run.reach('snapshot of a pipeline taken');
      if ((durableRow(machine, ['datanode', APPLIED], id)?.index ?? -1) >= index) return;
      run.fail(NAME, `${machine.host} has a snapshot of ${id} at ${index} that is not durable`);
    },
  };
}

/** Whatever mark a crash leaves on a disk, the index lists it. Each start renews it (O-13). */
export function diskMarks(run: Run): Observer {
  /** The marks that disks bore when their nodes became ready. */
  const earlier = new Set<string>();
  const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
  return {
    onRename(machine, path, file) {
      if (!path.endsWith('/mark.new')) return;
      const id = machine.diskIdAt(posix.dirname(path)) ?? '';
      if (durableRow(machine, ['datanode', MARKS], id)?.includes(textOf(file.content))) return;
      run.fail(NAME, `${machine.host} renames ${path} before its index durably lists that mark`);
    },
    onBatch(machine, database, batch) {
      for (const [id, marks] of database === 'datanode' ? changesOf(batch, MARKS) : []) {
        const disk = machine.diskPaths.find((path) => machine.diskIdAt(path) === id);
        if (disk === undefined || marks?.length !== 1) continue;
        const [volume, path] = machine.locate(`${disk}/mark`);
        const file = volume.tree.findDurable(path);
        if (file instanceof SimInode && textOf(file.durable) === marks[0]) continue;
        run.fail(
          NAME,
          `${machine.host} drops the old mark of ${disk} before the new one is durable`,
        );
      }
    },
    onReady(machine) {
      if (machine.isMishandled || !machine.node?.roles.includes('datanode')) return;
      for (const disk of machine.blockPaths) {
        if (machine.locate(disk)[0].isHarmed || machine.home.isHarmed) continue;
        const mark = machine.textOf(`${disk}/mark`);
        if (mark !== undefined && !earlier.has(mark)) earlier.add(mark);
        else run.fail(NAME, `${machine.host} has started, and ${disk} has no new mark`);
      }
    },
  };
}

/** A crash never leaves a database without either its log or the note that it has none yet. */
export function awaitedLogs(run: Run): Observer {
  /** The processes that have made a note, with its role. */
  const noted = new WeakMap<object, Set<string>>();
  return {
    onCreate({ process }, path) {
      if (process === undefined || !path.endsWith('/awaits-log')) return;
      noted.set(process, (noted.get(process) ?? new Set<string>()).add(posix.dirname(path)));
    },
    onGrowth(machine, volume, path) {
      const [, role] = /^(\/(?:om|scm))\/(?:raft|db)/.exec(path) ?? [];
      if (volume !== machine.home || !noted.get(machine.process ?? run)?.has(HOME + role)) return;
      const note = `${role}/awaits-log`;
      if (volume.tree.find(note) === undefined || volume.isDurable(note)) return;
      run.fail(NAME, `${machine.host} writes ${path} before ${note} is durable`);
    },
    onReady({ host, home: { tree, hasFailed } }) {
      const notes = hasFailed ? [] : ['/om/awaits-log', '/scm/awaits-log'];
      const note = notes.find((path) => !tree.find(path) && tree.findDurable(path));
      if (note !== undefined) run.fail(NAME, `${host} is ready before ${note} is durably gone`);
    },
    onRemoval({ machine, volume, path }) {
      const [, role] = /^(.*\/(?:om|scm))\/awaits-log$/.exec(path) ?? [];
      if (role === undefined || machine.locate(machine.metadata)[0] !== volume) return;
      // No node starts on an outdated copy that is being discarded, once its record is gone.
      const isOutdated = role.includes('/copy.outdated-');
      if (isOutdated && !volume.tree.findDurable(`${posix.dirname(role)}/node.json`)) return;
      const isLog = ([name]: readonly [string, unknown]): boolean =>
        name.startsWith(`${role}/raft/`) &&
        name.includes('/current/') &&
        !!volume.tree.findDurable(name);
      if ([...volume.tree.files()].some(isLog)) return;
      run.fail(NAME, `${machine.host} removes ${path} before its log is durable`);
    },
  };
}

/** A database is never replaced by an empty one, nor dropped before its replacement is durable. */
export function databases(run: Run): Observer {
  const indexIds = new Map<string, string>();
  /** By process: the paths of the files with which it has marked databases as corrupt. */
  const marks = new WeakMap<object, Set<string>>();
  return {
    onBatch(machine, database, batch) {
      for (const [, id] of database === 'datanode' ? changesOf(batch, INDEX_ID) : []) {
        const { nodeId = '' } = machine;
        if ((indexIds.get(nodeId) ?? id) === id) continue;
        run.fail('one history', `${machine.host} has begun a second block index as the same node`);
      }
    },
    onReady(machine) {
      const id = durableRow(machine, ['datanode', INDEX_ID], '');
      if (id !== undefined) indexIds.set(machine.nodeId ?? '', id);
    },
    onRemoval({ machine, volume, path }) {
      const [, directory] = /^(.*\/db)\.replaced\//.exec(path) ?? [];
      if (directory === undefined || volume.isDurable(directory)) return;
      run.fail(NAME, `${machine.host} removes ${path} before ${directory} is durable`);
    },
    onCreate({ process }, path) {
      if (!path.endsWith('/db/CORRUPT')) return;
      marks.set(process ?? run, (marks.get(process ?? run) ?? new Set<string>()).add(path));
    },
    onLog(machine, _level, _message, _error, event) {
      if (event?.code !== 'database-rebuilding') return;
      const mark = `${event.directory}/CORRUPT`;
      if (marks.get(machine.process ?? run)?.delete(mark) !== true) return;
      const [volume, path] = machine.locate(mark);
      if (!volume.isDurable(path))
        run.fail(NAME, `${machine.host} relies on ${mark} before its fsync`);
    },
  };
}
