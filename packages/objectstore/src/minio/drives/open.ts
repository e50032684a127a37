/** Finds out from `format.json` on each drive what the drives are, and whether enough are there. */
import { realpath } from 'node:fs/promises';
import * as v from 'valibot';
import { messageOf, type StoreError, withNextStep } from '../../model/errors.js';
import { MINIO_FOLDER } from '../../model/minio-volume.js';
import { asUnreadable, isUnreadable, type Report, unreadable } from '../report.js';
import { inTime } from './deadline.js';
import { type Drive, type ErasureSet, ErasureSource } from './erasure-source.js';
import { readSmallFile, statsOf } from './files.js';
import { FolderSource } from './folder-source.js';
import { loadHashes } from './hashes.js';
import { readSystemFile, type Source } from './source.js';
import { type Fields, fieldsOf, listOf, parseJson, unpack } from './values.js';
import { MAX_SET_DRIVES } from './xl-meta.js';

const MAX_FORMAT_BYTES = 1024 * 1024;
const MAX_POOLS = 1000;

const id = v.optional(v.pipe(v.string(), v.maxLength(100)));
const FORMAT = v.variant('format', [
  v.object({
    version: v.literal('1'),
    format: v.literal('fs'),
    id,
    fs: v.object({ version: v.picklist(['1', '2']) }),
  }),
  v.object({
    version: v.literal('1'),
    format: v.picklist(['xl', 'xl-single']),
    id,
    xl: v.object({
      version: v.picklist(['2', '3']),
      this: v.string(),
      sets: v.array(v.pipe(v.array(v.string()), v.minLength(1), v.maxLength(MAX_SET_DRIVES))),
    }),
  }),
]);

type Format = v.InferOutput<typeof FORMAT>;
type Formatted = { readonly path: string; readonly format: Format; readonly isHealing: boolean };

const refusal = (problem: string, next: string): StoreError =>
  withNextStep('InvalidArgument', problem, next);
const NAME_ALL = 'Name all directories that `minio server` was given, in any order';

export function parseFormat(bytes: Buffer): Format {
  const parsed = v.safeParse(FORMAT, parseJson(bytes));
  if (!parsed.success) {
    throw unreadable(`this release does not know its ${v.getDotPath(parsed.issues[0]) ?? 'form'}`);
  }
  const format = parsed.output;
  if (format.format === 'fs' || format.xl.sets.flat().includes(format.xl.this)) return format;
  throw unreadable('the drive is in none of its erasure sets');
}

/** A drive without a readable `format.json` counts as missing, as it does at MinIO. */
export async function openDrives(paths: readonly string[], report: Report): Promise<Source> {
  const drives: Formatted[] = [];
  const unusable: [path: string, why: string][] = [];
  const real = [...new Set(await Promise.all(paths.map(realPathOf)))];
  const read = async (path: string) => [path, await readDrive(path).catch(asUnreadable)] as const;
  for (const [path, drive] of await Promise.all(real.map(read))) {
    if (!(drive instanceof Error)) drives.push(drive);
    else unusable.push([path, `${MINIO_FOLDER}/format.json is unreadable: ${drive.message}`]);
  }
  const [first] = drives;
  if (first === undefined) {
    const next = `${NAME_ALL}. If its files are gone, --accept ends the warnings about an import`;
    throw refusal(`${unusable[0]?.[0]} is no drive of MinIO's: ${unusable[0]?.[1]}`, next);
  }
  const other = drives.find(
    ({ format }) => format.id !== first.format.id || [format, first.format].some(isOfFolders),
  );
  if (other !== undefined && drives.length > 1) {
    const pair = `${first.path} and ${(other === first ? drives[1] : other)?.path}`;
    throw refusal(`${pair} belong to different MinIOs`, 'Import one after the other');
  }
  for (const [subject, why] of unusable) {
    report({ kind: 'note', subject, text: `it counts as a missing drive, because ${why}` });
  }
  if (first.format.format === 'fs') return new FolderSource(first.format.id ?? 'fs', first.path);
  const pools = poolsOf(drives);
  const sourceId = first.format.id ?? `${first.format.xl.sets[0]?.[0]}`.slice(0, 100);
  const source = new ErasureSource(sourceId, pools.flat(), await loadHashes());
  await checkPools(source, pools.length, report);
  return source;
}

const isOfFolders = ({ format }: Format): boolean => format === 'fs';

/** Reading its `format.json` meets the same failure, and reports it. */
const realPathOf = (path: string): Promise<string> =>
  inTime(path, () => realpath(path).catch(() => path));

async function readDrive(path: string): Promise<Formatted> {
  const bytes = await readSmallFile(`${path}/${MINIO_FOLDER}/format.json`, MAX_FORMAT_BYTES);
  if (bytes === undefined) throw unreadable('there is none');
  const healing = await statsOf(`${path}/${MINIO_FOLDER}/buckets/.healing.bin`);
  return { path, format: parseFormat(bytes), isHealing: healing !== undefined };
}

function poolsOf(drives: readonly Formatted[]): ErasureSet[][] {
  const byId = new Map<string, Drive>();
  const layouts = new Map<string, { path: string; sets: string[][] }>();
  for (const { path, format, isHealing } of drives) {
    if (format.format === 'fs') continue;
    const twin = byId.get(format.xl.this);
    if (twin !== undefined) {
      throw refusal(`${twin.path} and ${path} are copies of one drive`, 'Leave out the older');
    }
    const position = Math.max(...format.xl.sets.map((ids) => ids.indexOf(format.xl.this)));
    byId.set(format.xl.this, { path, position, isHealing });
    layouts.set(JSON.stringify(format.xl.sets), { path, sets: format.xl.sets });
  }
  return [...layouts.values()].map(({ path, sets }) =>
    sets.map((ids, at) => {
      const present = ids.flatMap((one) => byId.get(one) ?? []);
      if (2 * present.length >= ids.length) return { size: ids.length, drives: present };
      const what = `only ${present.length} of the ${ids.length} drives of erasure set ${at + 1}`;
      throw refusal(`${what} are there, in the pool of ${path}`, NAME_ALL);
    }),
  );
}

/** Decodes a file such as `pool.bin`: two numbers of 16 bits for its format, and then a map. */
export function parseBinFile(bytes: Buffer): Fields {
  if (bytes.length < 4 || bytes.readUInt32BE() !== 0x01000100) {
    throw unreadable('it has a format that this release does not know');
  }
  return fieldsOf(unpack(bytes.subarray(4), MAX_POOLS).next().value, 'the content');
}

/** No drive's `format.json` mentions the other pools, whose keys would be missed without a word. */
async function checkPools(source: Source, given: number, report: Report): Promise<void> {
  let pools: number;
  try {
    const bytes = await readSystemFile(source, 'pool.bin');
    pools = listOf(bytes && parseBinFile(bytes)['pls'], 'the pools').filter((pool) => {
      const decommission = fieldsOf(fieldsOf(pool, 'a pool')['dec'] ?? {}, 'its state');
      return decommission['cmp'] !== true;
    }).length;
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    const text = `${messageOf(error)}. Check yourself that you have named the drives of all pools`;
    return report({ kind: 'left-out', subject: "MinIO's list of pools", text });
  }
  if (pools > given) throw refusal(`only ${given} of MinIO's ${pools} pools are there`, NAME_ALL);
}
