/** The workloads of `s3`, one for each row of its tables. */
import { perSecond, type Timing } from './loop.js';
import { median } from './markdown.js';
import type { StoreOptions } from './options.js';
import type { CpuTarget } from './s3-cpu.js';
import { PART_BYTES, PARTS_IN_FLIGHT, type S3Load } from './s3-load.js';
import type { SdkLoad } from './s3-sdk-load.js';

export interface Clients {
  readonly lean: S3Load;
  readonly sdk: SdkLoad;
  /** Stores the objects that a row reads, unless an earlier row has done so under that name. */
  once(name: string, store: () => Promise<unknown>): Promise<unknown>;
}

export type Sample = Timing & { readonly bytes?: number };

export interface S3Row {
  /** As `--rows` names it. */
  readonly name: string;
  readonly subject: string;
  /** What `figureOf` gives. */
  readonly unit: string;
  readonly usesSdk: boolean;
  /** Whether the tables of rates have it. */
  readonly isRated: boolean;
  /** Its CPU time is measured on each kind of store for which it has a target. */
  readonly targets?: Partial<Record<'plain' | 'coded' | 'follower', CpuTarget>> | undefined;
  prepare?(clients: Clients): Promise<unknown>;
  /** `prefix` is new in each call. */
  run(clients: Clients, prefix: string, seconds: number): Promise<Sample>;
  figureOf(sample: Sample): number | undefined;
}

const TARGETS: Readonly<Record<string, S3Row['targets']>> = {
  gets: { plain: { ratio: 0.6, mainPercent: 10 } },
  puts: { plain: { ratio: 0.7, mainPercent: 50 } },
  'put-1024': { plain: { ratio: 1, mainPercent: 25 } },
  'get-1024': { plain: { ratio: 1, mainPercent: 15 } },
  multipart: {
    plain: { ratio: 0.7, mainPercent: 15 },
    coded: { ratio: 1, mainPercent: 20 },
    follower: { mainPercent: 25 },
  },
  'sse-multipart': { plain: { ratio: 1, mainPercent: 20 } },
  ranges: { plain: { ratio: 1.2, mainPercent: 10 }, coded: { ratio: 1.4, mainPercent: 15 } },
  'sse-ranges': { plain: { ratio: 2, mainPercent: 10 } },
};

const SDK_SIZES_KIB = [4, 64, 300, 1024, 4096];
const SDK_IN_FLIGHT = 8;
const SDK_READ_KEYS = 32;
const RANGED_BYTES = 8 * PART_BYTES;

const OF_SDK = { unit: 'requests/s', usesSdk: true, isRated: true, figureOf: perSecond };
const OF_LEAN = { ...OF_SDK, usesSdk: false };
const OF_BYTES = {
  ...OF_LEAN,
  unit: 'MB/s',
  figureOf: ({ bytes = 0, seconds }: Sample): number => bytes / 1e6 / seconds,
};

const sizeText = (kib: number): string => (kib < 1024 ? `${kib} KiB` : `${kib / 1024} MiB`);
const sseText = (isEncrypted: boolean): string => (isEncrypted ? ' with SSE-S3' : '');

function sdkPut(kib: number, isEncrypted: boolean): S3Row {
  return {
    ...OF_SDK,
    name: `${isEncrypted ? 'sse' : 'put'}-${kib}`,
    subject: `SDK, ${sizeText(kib)} PUT${sseText(isEncrypted)}`,
    run: ({ sdk }, prefix, seconds) =>
      sdk.put(prefix, kib * 1024, { inFlight: SDK_IN_FLIGHT, seconds }, isEncrypted),
  };
}

function sdkGet(kib: number): S3Row {
  const name = `get-${kib}`;
  const size = kib * 1024;
  const inFlight = SDK_IN_FLIGHT;
  return {
    ...OF_SDK,
    name,
    subject: `SDK, ${sizeText(kib)} GET`,
    prepare: ({ sdk }) => sdk.put(name, size, { inFlight, count: SDK_READ_KEYS }),
    run: ({ sdk }, _, seconds) => sdk.get(name, size, SDK_READ_KEYS, { inFlight, seconds }),
  };
}

function multipart({ multipartBytes: bytes }: StoreOptions, isEncrypted: boolean): S3Row {
  return {
    ...OF_BYTES,
    name: isEncrypted ? 'sse-multipart' : 'multipart',
    subject: `multipart PUT${sseText(isEncrypted)}`,
    isRated: !isEncrypted,
    run: async ({ lean }, key) => ({
      ...(await lean.putMultipart(key, bytes, isEncrypted)),
      bytes,
    }),
  };
}

function ranges(isEncrypted: boolean): S3Row {
  const name = isEncrypted ? 'sse-ranges' : 'ranges';
  return {
    ...OF_BYTES,
    name,
    subject: `ranged GET${sseText(isEncrypted)}`,
    isRated: !isEncrypted,
    prepare: ({ lean }) => lean.putMultipart(name, RANGED_BYTES, isEncrypted),
    run: ({ lean }, _, seconds) =>
      lean.getRanges(name, RANGED_BYTES, { inFlight: PARTS_IN_FLIGHT, seconds }),
  };
}

function streams({ uploadBytes: bytes }: StoreOptions): S3Row[] {
  const once = { inFlight: 1, count: 1 };
  return [
    {
      ...OF_BYTES,
      name: 'stream-put',
      subject: 'one large PUT',
      // Each replaces the one before, which bounds the use of the disk.
      run: async ({ lean }) => ({ ...(await lean.putStream('stream-put', bytes)), bytes }),
    },
    {
      ...OF_BYTES,
      name: 'stream-get',
      subject: 'one large GET',
      prepare: ({ lean }) => lean.putStream('stream-get', bytes),
      run: async ({ lean }) => ({
        ...(await lean.get('stream-get', 1, once, undefined, bytes)),
        bytes,
      }),
    },
  ];
}

function smallRows({ inFlight, listedKeys: keys }: StoreOptions): S3Row[] {
  const prepare = ({ lean, once }: Clients) =>
    once('keys', () => lean.put('keys', { inFlight, count: keys }));
  return [
    {
      ...OF_LEAN,
      name: 'puts',
      subject: `4 KiB PUT, ${inFlight} in flight`,
      run: ({ lean }, prefix, seconds) => lean.put(prefix, { inFlight, seconds }),
    },
    {
      ...OF_LEAN,
      name: 'latency',
      subject: '4 KiB PUT, one in flight',
      unit: 'median ms',
      run: ({ lean }, prefix, seconds) => lean.put(prefix, { inFlight: 1, seconds }),
      figureOf: ({ taskSeconds }) => median(taskSeconds.map((seconds) => seconds * 1000)),
    },
    {
      ...OF_LEAN,
      name: 'gets',
      subject: `4 KiB GET, ${inFlight} in flight`,
      prepare,
      run: ({ lean }, _, seconds) => lean.get('keys', keys, { inFlight, seconds }),
    },
    {
      ...OF_LEAN,
      name: 'list',
      subject: 'listing',
      unit: 'keys/s',
      prepare,
      run: ({ lean }, _, seconds) => lean.list('keys', keys, { inFlight: 1, seconds }),
      figureOf: (sample) => perSecond(sample) * keys,
    },
  ];
}

/** The rows that `--rows` selects, in the order in which they run. `put` selects all `put-N`. */
export function s3RowsOf(options: StoreOptions): S3Row[] {
  const all = [
    ...smallRows(options),
    ...SDK_SIZES_KIB.map((kib) => sdkPut(kib, false)),
    sdkPut(1024, true),
    ...SDK_SIZES_KIB.map(sdkGet),
    multipart(options, false),
    multipart(options, true),
    ranges(false),
    ranges(true),
    ...(options.rows === undefined ? [] : streams(options)),
  ].map((row) => ({ ...row, targets: TARGETS[row.name] }));
  const named = (options.rows ?? all.map(({ name }) => name)).flatMap((word) => {
    const found = all.filter(({ name }) => name === word || name.startsWith(`${word}-`));
    if (found.length > 0) return found;
    throw new Error(`--rows takes ${all.map(({ name }) => name).join(', ')}, not ${word}`);
  });
  return all.filter((row) => named.includes(row));
}
