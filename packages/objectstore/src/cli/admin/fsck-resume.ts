/** `fsck --resume FILE`: a check that keeps its position in a file (spec: O-148). */
import { randomUUID } from 'node:crypto';
import { existsSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { badArgument, CliError, ExitCode, lineOf } from 'kontiki/cli';
import * as v from 'valibot';
import { type FsckOptions, type FsckReport, fsck } from '../../client/fsck/fsck.js';
import {
  type Cluster,
  type FsckPosition,
  firstPosition,
} from '../../client/fsck/fsck-container.js';
import { counted } from '../../model/text.js';
import { count } from '../../rpc/control/parse.js';
import { printWarning } from '../output.js';
import { readTextFile } from '../text-files.js';

const SCHEMA = 'kontiki.objectstore.fsck-position/1';
const SAVE_EVERY_MS = 10_000;
/** With more containers to examine again, the file would be too large. It stays as it is. */
const MAX_AGAIN = 50_000;

const FILE = v.strictObject({
  schema: v.literal(SCHEMA),
  clusterId: v.string(),
  verify: v.boolean(),
  began: v.pipe(v.string(), v.isoTimestamp()),
  after: count,
  totals: v.object({ containers: count, blocks: count, bytes: count, pendingBlocks: count }),
  again: v.array(count),
});

type Check = Omit<v.InferOutput<typeof FILE>, 'again'> & FsckPosition;

/** An empty file, such as one of `mktemp`, begins a check too. */
function readCheck(path: string, fresh: Check): Check {
  if (path.startsWith('-')) throw badArgument(`--resume needs the name of a file before ${path}`);
  const stats = existsSync(path) ? statSync(path) : undefined;
  if (stats === undefined || (stats.isFile() && stats.size === 0)) return fresh;
  const text = stats.isFile() ? readTextFile('--resume', path) : '';
  const { success, output } = v.safeParse(v.pipe(v.string(), v.parseJson(), FILE), text);
  if (!success) throw badArgument(`${path} is not a file of \`fsck --resume\`: name a new file`);
  if (output.clusterId !== fresh.clusterId) {
    throw badArgument(`${path} is of another store, or from before a restore: name a new file`);
  }
  if (output.verify !== fresh.verify) {
    const how = `${output.verify ? 'without' : 'with'} --quick`;
    throw badArgument(`the check in ${path} began ${how}: go on ${how}, or name a new file`);
  }
  const passed = counted(output.totals.containers, 'container');
  printWarning(`Resuming the check of ${output.began}, in which ${passed} had no problem.`);
  return { ...output, again: new Set(output.again) };
}

function saveCheck(path: string, check: Check): void {
  if (check.again.size > MAX_AGAIN) return;
  const draft = `${path}.${randomUUID()}`;
  try {
    const text = `${JSON.stringify({ ...check, again: [...check.again] })}\n`;
    writeFileSync(draft, text, { flag: 'wx', flush: true });
    renameSync(draft, path);
  } catch (cause) {
    if (existsSync(draft)) rmSync(draft);
    const what = `cannot write the file of --resume: ${lineOf(cause)}`;
    throw new CliError(`${what}. Name one in a writable folder`, ExitCode.FAILURE, { cause });
  }
}

/** The file is removed when the check is complete, so that the next one begins afresh. */
export async function resumeFsck(
  cluster: Cluster & { readonly clusterId: string },
  options: FsckOptions,
  path: string,
): Promise<FsckReport> {
  const { clusterId, runtime } = cluster;
  const { verify = true } = options;
  const began = new Date(runtime.clock.wallTimeMs()).toISOString();
  const position = readCheck(path, {
    schema: SCHEMA,
    clusterId,
    verify,
    began,
    ...firstPosition(),
  });
  saveCheck(path, position);
  let savedMs = runtime.clock.nowMs();
  const onProgress = (checked: number, total: number): void => {
    options.onProgress?.(checked, total);
    if (runtime.clock.nowMs() - savedMs < SAVE_EVERY_MS) return;
    saveCheck(path, position);
    savedMs = runtime.clock.nowMs();
  };
  const report = await fsck(cluster, { ...options, position, onProgress }).catch((error) => {
    saveCheck(path, position);
    throw error;
  });
  rmSync(path, { force: true });
  return report;
}
