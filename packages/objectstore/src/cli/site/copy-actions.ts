import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { isDeepStrictEqual } from 'node:util';
import { nodeRuntime } from 'kontiki';
import { badArgument, CliError, ExitCode, onStopSignal } from 'kontiki/cli';
import { parseBucket, parseKeyPath } from '../../client/paths.js';
import { counted } from '../../model/text.js';
import { Outgoing } from '../../node/outgoing/outgoing.js';
import { machineFileSystem } from '../../rpc/file-system.js';
import { Copy } from '../../site/format/copy.js';
import { PointRows } from '../../site/format/point-rows.js';
import {
  chainOf,
  type History,
  historyNamed,
  readHistories,
  requirePoint,
} from '../../site/format/points.js';
import { type CopiedObject, objectsOf } from '../../site/offline/objects.js';
import { type DamagedPoint, verifyCopy } from '../../site/offline/verify.js';
import { targetOpener } from '../../site/targets/open-target.js';
import type { JsonOutputs } from '../json-outputs.js';
import { TargetFolder } from '../objects/target-folder.js';
import {
  failureOf,
  ProgressLine,
  printJson,
  printLine,
  printResult,
  printTable,
  printWarning,
  sizeText,
} from '../output.js';
import type { CopyFlags, GetFlags, PointsFlags, VerifyFlags } from './copy-commands.js';
import { accessOf } from './site-arguments.js';

const FILES_AT_ONCE = 8;

const timeText = (timeMs: number | undefined): string =>
  timeMs === undefined ? '-' : new Date(timeMs).toISOString();

async function withCopy(
  url: string,
  flags: CopyFlags,
  use: (copy: Copy, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const access = accessOf(url, flags);
  const controller = new AbortController();
  const { signal } = controller;
  const target = await targetOpener(machineFileSystem(), new Outgoing())(access);
  const stopListening = onStopSignal(() => controller.abort(new CliError('interrupted')));
  try {
    await use(await Copy.open({ target, access, runtime: nodeRuntime(), signal }), signal);
  } finally {
    stopListening();
  }
}

function describe(
  { name, points, endedMs }: History,
  isLatest: boolean,
): JsonOutputs['site points'] {
  const state = isLatest ? 'latest' : endedMs === undefined ? 'abandoned' : 'ended';
  return { history: name, state, timesMs: points.map(({ atMs }) => atMs) };
}

export function listPoints(url: string, flags: PointsFlags): Promise<void> {
  return withCopy(url, flags, async (copy) => {
    const histories = await readHistories(copy);
    if (flags.drop !== undefined) return await drop(copy, histories, flags.drop, flags);
    const latest = histories.findLastIndex(({ points }) => points.length > 0);
    const lines = histories
      .map((one, at) => describe(one, at >= latest))
      .filter(({ state, timesMs }) => state === 'latest' || timesMs.length > 0);
    if (flags.json) {
      for (const line of lines) printJson<'site points'>(line);
      return;
    }
    const rows = lines.map(({ history, state, timesMs }) => {
      return [history, timeText(timesMs[0]), timeText(timesMs.at(-1)), timesMs.length, state];
    });
    printTable([['HISTORY', 'FROM', 'TO', 'POINTS', 'STATE'], ...rows]);
  });
}

async function drop(copy: Copy, histories: readonly History[], given: string, flags: PointsFlags) {
  const names = histories.map((one) => one.name);
  const name = historyNamed(names, given);
  const at = names.indexOf(name);
  const history = histories[at] as History;
  if (!histories.slice(at + 1).some(({ points }) => points.length > 0)) {
    throw badArgument(`${name} is the latest history with a point, and cannot be dropped`);
  }
  const isDone = flags.yes === true || history.endedMs !== undefined;
  if (isDone && history.endedMs === undefined) {
    await copy.writeJson(`dropped/${name}`, JSON.stringify({ timeMs: Date.now() }), {
      label: copy.id,
    });
  }
  const what = `The last point of ${name}, from ${timeText(history.points.at(-1)?.atMs)},`;
  const text = isDone
    ? `${what} will be deleted when --keep is over.`
    : `${what} would be deleted when --keep is over. Add --yes to drop the history.`;
  if (!isDone) process.exitCode = ExitCode.FAILURE;
  printResult<'site points --drop'>(flags, { history: name, isDone }, text);
}

export function verify(url: string, flags: VerifyFlags): Promise<void> {
  return withCopy(url, flags, async (copy) => {
    using progress = new ProgressLine();
    const onDamage = (damaged: DamagedPoint): void => {
      progress.end();
      if (flags.json) {
        printJson<'site verify'>({ damaged });
        return;
      }
      printLine(`The point of ${timeText(damaged.atMs)} in ${damaged.history} is damaged:`);
      for (const line of damaged.problems) printLine(`  ${line}`);
      for (const key of damaged.keys) printLine(`  it lacks ${key}`);
      if (damaged.laterPoints === 0) return;
      const { laterPoints, lastAtMs } = damaged;
      const later = `${counted(laterPoints, 'later point')}, up to ${timeText(lastAtMs)}`;
      printLine(`  and so are the points that build on it: ${later}`);
    };
    const verified = await verifyCopy(copy, {
      readsBytes: flags.bytes === true,
      onDamage,
      onProgress: (done, total) => progress.show(`Checked ${done} of ${counted(total, 'point')}`),
    });
    progress.end();
    const { points, rows, packs, readBytes, damagedPoints, isLatestWhole, newestWhole } = verified;
    if (damagedPoints > 0 || !isLatestWhole) process.exitCode = ExitCode.FAILURE;
    const read = flags.bytes ? `, and read ${sizeText(readBytes)}` : '';
    const first = `${counted(points, 'point')}, ${counted(rows, 'row')}`;
    const amounts = `${first} and ${counted(packs, 'pack')}`;
    const newest = newestWhole
      ? `The newest whole is --at ${timeText(newestWhole.atMs)} --history ${newestWhole.history}`
      : 'No point is whole';
    const latest = isLatestWhole ? 'whole' : `not whole. ${newest}`;
    let result = `Damaged points: ${damagedPoints}. The latest is ${latest}`;
    if (damagedPoints === 0)
      result = points > 0 ? 'All are whole' : 'There is nothing to restore yet';
    printResult<'site verify'>(flags, { verified }, `Checked ${amounts}${read}. ${result}.`);
  });
}

/** A long download must not begin anew for each outage of the line. */
function patientOf(copy: Copy): Copy {
  let waiting = 0;
  return copy.patient((error) => {
    if (error === undefined) waiting--;
    else if (waiting++ === 0) printWarning(`${error.message}. Trying again for up to an hour`);
  });
}

const BY_ITSELF = 'give this key in place of the prefix, and - in place of the folder';

async function printObject(objects: AsyncIterable<CopiedObject>, path: string, wanted: string) {
  for await (const { key, bytes } of objects) {
    if (key !== wanted || bytes === undefined) continue;
    return await pipeline(bytes(), process.stdout, { end: false });
  }
  throw new CliError(`the point has no object ${path}. With -, give a whole key`);
}

export function getObjects(
  url: string,
  path: string,
  root: string,
  flags: GetFlags,
): Promise<void> {
  const { bucket, key: prefix } = parseKeyPath(path);
  if (root === '-' && flags.json) throw badArgument('with --json, name a folder for the files');
  return withCopy(url, flags, async (opened, signal) => {
    const copy = patientOf(opened);
    const { point, points } = await requirePoint(copy, { atMs: flags.at, history: flags.history });
    const rows = await PointRows.open(copy, chainOf(points, point));
    const name = parseBucket(bucket);
    const objects = objectsOf(copy, rows, { ...name, prefix }, nodeRuntime().random);
    if (root === '-') return await printObject(objects, path, prefix);
    using progress = new ProgressLine();
    const saved = { history: point.history, atMs: point.atMs, objects: 0, bytes: 0, failures: 0 };
    let folder: TargetFolder | undefined;
    const save = async ({ key, size, bytes }: CopiedObject): Promise<void> => {
      folder ??= new TargetFolder(root, BY_ITSELF);
      if (bytes === undefined || (key.endsWith('/') && size === 0)) {
        folder.makeFolder(key.slice(0, -1));
        return;
      }
      await folder.save(key, async () => Readable.from(bytes(), { objectMode: false }));
      saved.objects++;
      saved.bytes += size;
      progress.show(`Written ${counted(saved.objects, 'object')}, ${sizeText(saved.bytes)}`);
    };
    const work = async (): Promise<void> => {
      for await (const object of objects) {
        await save(object).catch((cause) => {
          signal.throwIfAborted();
          const error = failureOf(cause);
          saved.failures++;
          if (flags.json) printJson<'site get'>({ key: object.key, error });
          else printWarning(`${object.key}: ${error.message}`);
        });
      }
    };
    await Promise.all(Array.from({ length: FILES_AT_ONCE }, work));
    progress.end();
    const when = timeText(point.atMs);
    if (folder === undefined) {
      const { except = [] } = rows.header.settings;
      const isLeftOut = except.some((one) => isDeepStrictEqual(parseBucket(one), name));
      const why = isLeftOut ? ', because the copy leaves out that bucket' : '';
      throw new CliError(`the point of ${when} has no object in ${path}${why}`);
    }
    if (saved.failures > 0) process.exitCode = ExitCode.FAILURE;
    const amounts = `${counted(saved.objects, 'object')} (${sizeText(saved.bytes)})`;
    const failed = saved.failures > 0 ? ` ${counted(saved.failures, 'other')} failed.` : '';
    const { replaced } = folder;
    const over = replaced > 0 ? ` That has replaced ${counted(replaced, 'file')}.` : '';
    printResult<'site get'>(
      flags,
      { saved },
      `Wrote ${amounts} as of ${when} to ${root}.${over}${failed}`,
    );
  });
}
