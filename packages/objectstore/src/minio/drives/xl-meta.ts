/**
 * `xl.meta`, in which one drive lists the versions of one key, and its predecessor `xl.json`.
 *
 * The file begins with `XL2 ` and a major and a minor version of 16 bits. MessagePack follows:
 *
 * - 1.0, whose version is written as `1   `: a map with the list `Versions`.
 * - 1.1: that map as a binary value. Then, if any shard is stored inline, the number 1 and a map
 *   from version ids to shards.
 * - 1.2: the same, with the checksum of the binary value after it.
 * - 1.3: the binary value holds two format numbers and a count, and then for each version two
 *   binary values: a summary, and the version.
 */
import { NULL_VERSION } from '../../model/namespace.js';
import { orUnreadable, unreadable } from '../report.js';
import type { Hashes, WholeFileAlgorithm } from './hashes.js';
import type { SourcePart, VersionFacts } from './source.js';
import {
  bytesOf,
  type Fields,
  fieldsOf,
  integerOf,
  latin1Of,
  listOf,
  metadataOf,
  parseJson,
  timeOf,
  unpack,
} from './values.js';

export const MAX_META_BYTES = 256 * 1024 * 1024;
/** Of one key. The OM has the same limit. */
export const MAX_VERSIONS = 100_000;
export const MAX_SET_DRIVES = 16;
const MAX_PARTS = 10_000;
const MAX_BLOCK_BYTES = 64 * 1024 * 1024;
const LATEST_MINOR = 3;
const LATEST_ENTRY_FORMAT = 3;
const STREAMING = 'highwayhash256S';
/** By MinIO's number for them. */
const ALGORITHMS = [undefined, 'sha256', 'highwayhash256', STREAMING, 'blake2b'] as const;

export interface Erasure {
  /** The numbers of data and of parity shards. */
  readonly k: number;
  readonly m: number;
  readonly blockBytes: number;
  /** The shard that each drive of the set has, from 0, in the order of `format.json`. */
  readonly distribution: readonly number[];
  /**
   * The shard that this drive says it has. When an object is copied onto itself, MinIO overwrites
   * this with the drive's position and moves no shard, so only `distribution` can be relied on.
   */
  readonly claimedShard: number;
  /** The folder of the parts, below that of the key. Empty for the key's own. */
  readonly dataFolder: string;
  /** By part number, for the parts that have no checksum before each slice. */
  readonly fileSums?: ReadonlyMap<number, FileSum>;
}

export interface FileSum {
  readonly algorithm: WholeFileAlgorithm;
  readonly value: Buffer;
}

export interface DriveVersion extends VersionFacts {
  /** Absent in a delete marker. */
  readonly erasure?: Erasure;
  /** The shard, if the file has it. */
  readonly inline?: Buffer | undefined;
}

export function parseXlMeta(file: Buffer, hashes: Pick<Hashes, 'ofMetadata'>): DriveVersion[] {
  // MinIO renames an `xl.json` when it first reads it, and converts it only at the next write.
  if (file.toString('latin1', 0, 1) === '{') return parseXlJson(file);
  if (file.length < 8 || file.toString('latin1', 0, 4) !== 'XL2 ') {
    throw unreadable('it does not begin as an xl.meta does');
  }
  const body = file.subarray(8);
  if (file.toString('latin1', 4, 8) === '1   ') return listedVersions(body);
  const major = file.readUInt16LE(4);
  const minor = file.readUInt16LE(6);
  if (major !== 1 || minor > LATEST_MINOR) {
    throw unreadable(`it has the format ${major}.${minor}, and this release reads 1.0 to 1.3`);
  }
  if (minor === 0) return listedVersions(body);
  const values = unpack(body, 0);
  const metadata = bytesOf(values.next().value, 'the list of versions');
  if (minor >= 2 && values.next().value !== hashes.ofMetadata(metadata)) {
    throw unreadable('it fails its checksum');
  }
  const versions = minor >= 3 ? indexedVersions(metadata) : listedVersions(metadata);
  // The metadata counts even if the shards after it are corrupt.
  const inline = orUnreadable(() =>
    values.next().value === 1 ? fieldsOf(values.next().value, 'the inline data') : {},
  );
  if (inline instanceof Error) return versions;
  return versions.map((version) => {
    const shard = inline[version.versionId] ?? inline[version.erasure?.dataFolder ?? ''];
    return shard instanceof Uint8Array ? { ...version, inline: bytesOf(shard, 'data') } : version;
  });
}

function listedVersions(bytes: Buffer): DriveVersion[] {
  const { Versions: versions } = fieldsOf(unpack(bytes, MAX_VERSIONS).next().value, 'the content');
  if (versions === undefined) throw unreadable('it has no list of versions');
  return listOf(versions, 'Versions').map(versionOf);
}

function indexedVersions(bytes: Buffer): DriveVersion[] {
  const values = unpack(bytes, 0);
  for (const name of ['summaries', 'versions']) {
    const format = integerOf(values.next().value, `the format of the ${name}`);
    if (format <= LATEST_ENTRY_FORMAT) continue;
    throw unreadable(`its ${name} have the format ${format}, which this release does not know`);
  }
  const length = integerOf(values.next().value, 'the number of versions');
  if (length > MAX_VERSIONS) throw unreadable(`it has more than ${MAX_VERSIONS} versions`);
  return Array.from({ length }, () => {
    bytesOf(values.next().value, 'the summary of a version');
    return versionOf(unpack(bytesOf(values.next().value, 'a version'), MAX_PARTS).next().value);
  });
}

function versionOf(value: unknown): DriveVersion {
  const entry = fieldsOf(value, 'a version');
  switch (entry['Type']) {
    case 1:
      return objectOf(fieldsOf(entry['V2Obj'], 'V2Obj'));
    case 2: {
      const { ID, MTime, MetaSys } = fieldsOf(entry['DelObj'], 'DelObj');
      return {
        versionId: uuidOf(ID, 'ID') ?? NULL_VERSION,
        modifiedNs: timeOf(MTime, 'MTime'),
        isMarker: true,
        size: 0,
        metadata: metadataOf(MetaSys),
        parts: [],
      };
    }
    case 3:
      return legacyObjectOf(fieldsOf(entry['V1Obj'], 'V1Obj'), 'legacy');
    default:
      throw unreadable('it has a kind of version that this release does not know');
  }
}

function objectOf(object: Fields): DriveVersion {
  if (object['EcAlgo'] !== 1 || object['CSumAlgo'] !== 1) {
    throw unreadable('it has an erasure code or a checksum that this release does not know');
  }
  const sizes = listOf(object['PartSizes'], 'PartSizes');
  const plainSizes = listOf(object['PartASizes'], 'PartASizes');
  const parts = listOf(object['PartNums'], 'PartNums').map((number, at) =>
    partOf(number, sizes[at], plainSizes[at]),
  );
  const code = [
    object['EcM'],
    object['EcN'],
    object['EcBSize'],
    object['EcIndex'],
    object['EcDist'],
  ];
  return {
    versionId: uuidOf(object['ID'], 'ID') ?? NULL_VERSION,
    modifiedNs: timeOf(object['MTime'], 'MTime'),
    isMarker: false,
    size: integerOf(object['Size'], 'Size'),
    metadata: metadataOf(object['MetaUsr'], object['MetaSys']),
    parts,
    erasure: erasureOf(code, uuidOf(object['DDir'], 'DDir') ?? ''),
  };
}

export function parseXlJson(file: Buffer): DriveVersion[] {
  return [legacyObjectOf(fieldsOf(parseJson(file), 'the content'), '')];
}

/** JSON and MessagePack spell the same fields differently. */
function fieldOf(value: unknown, name: string, otherName = name): unknown {
  const fields = fieldsOf(value, `what holds ${name}`);
  return fields[name] ?? fields[otherName[0]?.toUpperCase() + otherName.slice(1)];
}

function legacyObjectOf(object: Fields, dataFolder: string): DriveVersion {
  const stat = fieldOf(object, 'stat');
  const erasure = fieldOf(object, 'erasure');
  const isKnown =
    /^1\.0\.[01]$/.test(latin1Of(fieldOf(object, 'version'), 'version')) &&
    latin1Of(fieldOf(erasure, 'algorithm'), 'algorithm').endsWith('vandermonde');
  if (!isKnown) throw unreadable('it has a version or a code that this release does not know');
  const parts = listOf(fieldOf(object, 'parts'), 'parts').map((part) =>
    partOf(
      fieldOf(part, 'number') ?? fieldOf(part, 'n'),
      fieldOf(part, 'size') ?? fieldOf(part, 's'),
      fieldOf(part, 'actualSize') ?? fieldOf(part, 'as'),
    ),
  );
  const code = [
    fieldOf(erasure, 'data', 'DataBlocks'),
    fieldOf(erasure, 'parity', 'ParityBlocks'),
    fieldOf(erasure, 'blockSize'),
    fieldOf(erasure, 'index'),
    fieldOf(erasure, 'distribution'),
  ];
  const sums = listOf(fieldOf(erasure, 'checksum', 'Checksums'), 'checksum');
  return {
    versionId: NULL_VERSION,
    modifiedNs: timeOf(fieldOf(stat, 'modTime'), 'modTime'),
    isMarker: false,
    size: integerOf(fieldOf(stat, 'size'), 'size'),
    metadata: metadataOf(fieldOf(object, 'meta')),
    parts,
    erasure: { ...erasureOf(code, dataFolder), fileSums: new Map(sums.flatMap(fileSumOf)) },
  };
}

function fileSumOf(value: unknown): [number, FileSum][] {
  const given = fieldOf(value, 'algorithm');
  const algorithm = ALGORITHMS.find((name, number) => given === name || given === number);
  if (algorithm === STREAMING) return [];
  if (!algorithm) throw unreadable('it has a checksum that this release does not know');
  const name = fieldOf(value, 'name', 'PartNumber');
  const number = typeof name === 'string' ? Number(name.slice('part.'.length)) : name;
  const hash = fieldOf(value, 'hash');
  const sum = typeof hash === 'string' ? Buffer.from(hash, 'hex') : bytesOf(hash, 'hash');
  return [[integerOf(number, 'the part of a checksum'), { algorithm, value: sum }]];
}

export function partOf(number: unknown, size: unknown, plainSize: unknown): SourcePart {
  const isKnown = typeof plainSize === 'number' || typeof plainSize === 'bigint';
  return {
    number: integerOf(number, 'the number of a part', 1, MAX_PARTS),
    size: integerOf(size, 'the size of a part'),
    ...(isKnown && { plainSize: Number(plainSize) }),
  };
}

function erasureOf(code: readonly unknown[], dataFolder: string): Erasure {
  const [data, parity, block, index, order] = code;
  const k = integerOf(data, 'the number of data shards', 1, MAX_SET_DRIVES);
  const m = integerOf(parity, 'the number of parity shards', 0, MAX_SET_DRIVES - k);
  const shardOf = (value: unknown) => integerOf(value, 'the number of a shard', 1, k + m) - 1;
  const distribution = listOf(order, 'the order of the shards').map(shardOf);
  if (distribution.length !== k + m || new Set(distribution).size !== k + m) {
    throw unreadable('its order of the shards does not name each shard once');
  }
  return {
    k,
    m,
    blockBytes: integerOf(block, 'the block size', 1024, MAX_BLOCK_BYTES),
    distribution,
    claimedShard: shardOf(index),
    dataFolder,
  };
}

/** Undefined for sixteen zeros. */
function uuidOf(value: unknown, name: string): string | undefined {
  const hex = bytesOf(value, name).toString('hex');
  if (hex.length !== 32) throw unreadable(`${name} is no UUID`);
  return /^0+$/.test(hex) ? undefined : hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}
