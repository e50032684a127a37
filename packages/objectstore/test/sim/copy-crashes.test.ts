/** The changes of a whole copy of the metadata, ended by a kill or a power failure at any step. */

import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { SimDisk, SimWorld } from 'kontiki/internal/simulator';
import { replaceFile } from '#src/common/files.js';
import { DriveStates } from '#src/drive/drive-state.js';
import {
  beginToKeep,
  discardOutdated,
  finishKeeping,
  putBackOutdated,
} from '#src/mirror/outdated-copy.js';
import { Place } from '#src/mirror/place.js';
import { finishUpdate, type Root, stageUpdate, treeOf } from '#src/mirror/trees.js';
import { createDirectory, type StoreFileSystem } from '#src/rpc/file-system.js';

const SPEED = { accessUs: [1, 10], syncUs: [10, 100] } as const;
const OLD = { 'node.json': 'old', 'om/raft/g/log_1': 'one', 'om/raft/g/log_2': 'two' };
const NEW = { 'node.json': 'new', 'om/raft/g/log_1': 'longer', 'scm/raft/g/log_1': 'added' };

type Task = (
  at: (path: string) => Root,
  locked: (path: string) => Promise<Place>,
) => Promise<unknown>;

function machineOf(seed: number) {
  const world = new SimWorld(seed, [1, 1]);
  const disk = new SimDisk(world.loop, world.random('disk'), SPEED);
  const random = world.random('steps');
  /** Runs a task in a new process, which ends after some operations. Tells whether it finished. */
  const run = async (task: Task, steps = Infinity) => {
    const runtime = world.startProcess('machine');
    const fileSystem = disk.mount(runtime) as StoreFileSystem;
    fileSystem.deviceOf = async () => ({ drive: 'disk', fileSystem: 'disk' });
    fileSystem.space = async () => ({ totalBytes: 1e12, availableBytes: 1e12 });
    const pinned = { fs: fileSystem, isAtPath: async () => true, release: async () => undefined };
    fileSystem.pin = async (path) => ({ ...pinned, id: path, nativePath: path });
    const options = { timeoutMs: 1e6, isIndispensable: () => true, onHung: () => undefined };
    const platform = { fileSystem, runtime, processId: 1 };
    let taken = 0;
    const count = () => void taken++;
    disk.faults.add(count);
    let isDone = false;
    const locked = async (path: string) => {
      const place = new Place(path, true, { ...options, platform, drives: new DriveStates() });
      disk.faults.delete(count);
      await place.lock();
      disk.faults.add(count);
      return place;
    };
    const done = task((path) => ({ path, fs: fileSystem }), locked).finally(() => {
      isDone = true;
    });
    await world.loop.run(() => isDone || taken >= steps);
    runtime.end();
    disk.faults.delete(count);
    if (isDone) await done;
    return isDone;
  };
  return {
    disk,
    run,
    random,
    fill: (path: string, files: Record<string, string>) =>
      run(async (at) => {
        for (const [name, text] of Object.entries(files)) {
          await createDirectory(at(path).fs, dirname(`${path}/${name}`));
          await replaceFile(at(path).fs, `${path}/${name}`, Buffer.from(text));
        }
      }),
    async filesIn(path: string) {
      const files: Record<string, string> = {};
      await run(async (at) => {
        for (const [name, kind] of await treeOf(at(path))) {
          if (kind !== 'file') continue;
          files[name.slice(1)] = Buffer.from(await at(path).fs.readFile(path + name)).toString();
        }
      });
      return files;
    },
  };
}

test('an update leaves the old copy or the new one, and later writes stay (O-86)', async () => {
  const outcomes = new Set<string>();
  for (let seed = 0; seed < 160; seed++) {
    const { disk, run, random, fill, filesIn } = machineOf(seed);
    await fill('/copy', OLD);
    await fill('/best', NEW);
    const isDone = await run(
      async (at) => {
        const trees = ['/copy', '/best'].map((path) => treeOf(at(path), { hasDigests: true }));
        await stageUpdate(at('/copy'), [await trees[0]!, await trees[1]!], () => at('/best'));
        await finishUpdate(at('/copy'));
      },
      35 + (seed % 80),
    );
    if (random.chance(50)) await run((at) => finishUpdate(at('/copy')), random.below(30));
    disk.losePower();
    await run((at) => finishUpdate(at('/copy')));
    const files = await filesIn('/copy');
    outcomes.add(isDone ? 'done' : files['node.json']!);
    assert.deepEqual(files, isDone || files['node.json'] === 'new' ? NEW : OLD, `seed ${seed}`);
    // A plan that came back would remove this file again.
    await fill('/copy', { 'om/raft/g/log_2': 'later' });
    disk.losePower();
    await run((at) => finishUpdate(at('/copy')));
    assert.deepEqual(await filesIn('/copy'), { ...files, 'om/raft/g/log_2': 'later' });
  }
  assert.deepEqual([...outcomes].sort(), ['done', 'new', 'old']);
});

test('after any kill, a plan is durable while it is followed, and not afterwards', async () => {
  for (let steps = 1, isDone = false; !isDone; steps++) {
    const { disk, run, fill } = machineOf(steps);
    await fill('/copy', OLD);
    await fill('/best', NEW);
    const isPlanned = () => disk.tree.findDurable('/copy/update/plan') !== undefined;
    const unplanned: string[] = [];
    disk.faults.add(({ operation, path }) => {
      if (operation === 'remove' && path.includes('log_') && !isPlanned()) unplanned.push(path);
    });
    isDone = await run(async (at) => {
      const trees = ['/copy', '/best'].map((path) => treeOf(at(path), { hasDigests: true }));
      await stageUpdate(at('/copy'), [await trees[0]!, await trees[1]!], () => at('/best'));
      await finishUpdate(at('/copy'));
    }, steps);
    await run((at) => finishUpdate(at('/copy')));
    assert.deepEqual([unplanned, isPlanned()], [[], false], `step ${steps}`);
  }
});

test('a copy is set aside whole, in one folder (O-85)', async () => {
  for (let seed = 0; seed < 100; seed++) {
    const { disk, run, fill, filesIn } = machineOf(seed);
    await fill('/copy', NEW);
    const isDone = await run(
      async (_, locked) => (await locked('/copy')).setAside(),
      5 + (seed % 20),
    );
    disk.losePower();
    if (!isDone) await run(async (_, locked) => (await locked('/copy')).setAside());
    const found = [await filesIn('/copy'), await filesIn('/copy/copy.former-1')];
    assert.deepEqual(found, [{}, NEW], `seed ${seed}`);
  }
});

test('no file of a cleared copy comes back', async () => {
  for (let seed = 0; seed < 10; seed++) {
    const { disk, run, fill, filesIn } = machineOf(seed);
    await fill('/copy', OLD);
    await run(async (_, locked) => (await locked('/copy')).clear());
    disk.losePower();
    assert.deepEqual(await filesIn('/copy'), {});
  }
});

test('an outdated copy is kept and put back whole, and goes only if covered (O-85b)', async () => {
  const keep: Task = async (_, locked) => {
    const place = await locked('/copy');
    if (place.outdatedCopy === undefined) await beginToKeep(place, 7, []);
    await finishKeeping(place);
  };
  const putBack: Task = async (_, locked) => putBackOutdated(await locked('/copy'));
  for (let seed = 0; seed < 60; seed++) {
    const { disk, run, fill, filesIn } = machineOf(seed);
    const interrupted = async (task: Task, steps = 1 + (seed % 30)): Promise<void> => {
      const isDone = await run(task, steps);
      disk.losePower();
      if (!isDone) await run(task);
    };
    const filesInEach = async (...paths: string[]) => {
      const found = [];
      for (const path of paths) found.push(await filesIn(path));
      return found;
    };
    await fill('/copy', OLD);
    await interrupted(keep);
    assert.deepEqual(await filesInEach('/copy', '/copy/copy.outdated-7'), [{}, OLD], `${seed}`);
    await fill('/copy', NEW);
    await interrupted(putBack);
    assert.deepEqual(await filesInEach('/copy', '/copy/copy.former-1'), [OLD, NEW], `${seed}`);
    await run(keep);
    const isCovered = seed % 2 === 0;
    await run(async (_, locked) => discardOutdated(await locked('/copy'), isCovered ? [7] : [6]));
    const left = [...disk.tree.folder('/copy').entries.keys()].filter((one) => /^copy/.test(one));
    assert.deepEqual(left.sort(), ['copy.former-1', ...(isCovered ? [] : ['copy.former-2'])]);
  }
});

test('an outdated copy that is removed in part has lost its node record (O-85b)', async () => {
  let partialCount = 0;
  for (let seed = 0; seed < 200; seed++) {
    const { disk, run, fill, filesIn } = machineOf(seed);
    await fill('/copy/copy.outdated-7', OLD);
    await run(async (_, locked) => discardOutdated(await locked('/copy'), [7]), 1 + (seed % 25));
    disk.losePower();
    if (disk.tree.find('/copy/copy.outdated-7') === undefined) continue;
    const left = await filesIn('/copy/copy.outdated-7');
    if ('node.json' in left) assert.deepEqual(left, OLD, `seed ${seed}`);
    else if (Object.keys(left).length > 0) partialCount++;
  }
  assert.ok(partialCount > 0);
});
