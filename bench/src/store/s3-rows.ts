/** The workloads of `s3`, one for each row of its tables. */
import { perSecond, type Timing } from './loop.js';
import { figure, median } from './markdown.js';
import type { StoreOptions } from './options.js';
import { PART_BYTES, PARTS_IN_FLIGHT, type S3Load } from './s3-load.js';
import type { SdkLoad } from './s3-sdk-load.js';

export interface Clients {
  readonly lean: S3Load;
  readonly sdk: SdkLoad;
}

export type Sample = Timing & { readonly bytes?: number };

export interface S3Row {
  /** As `--rows` names it. */
  readonly name: string;
  readonly title: string;
  /** The sizes of cluster at which it runs. */
  readonly nodes: readonly number[];
  /** The same workload without encryption, with which it is also compared. */
  readonly plain?: string;
  prepare?(clients: Clients): Promise<unknown>;
  /** `prefix` is new in each call. */
  run(clients: Clients, prefix: string, seconds: number): Promise<Sample>;
  figureOf(sample: Sample): number | undefined;
}

const SDK_SIZES_KIB = [4, 64, 300, 1024, 4096];
const SDK_IN_FLIGHT = 8;
const SDK_READ_KEYS = 64;
const RANGED_BYTES = 8 * PART_BYTES;

const megabytesPerSecond = ({ bytes = 0, seconds }: Sample): number => bytes / 1e6 / seconds;

function sdkPut(kib: number, isEncrypted: boolean): S3Row {
  return {
    name: `${isEncrypted ? 'sse' : 'put'}-${kib}`,
    title: `SDK, PUT/s of ${kib} KiB${isEncrypted ? ' with SSE-S3' : ''}`,
    nodes: [1],
    ...(isEncrypted && { plain: `put-${kib}` }),
    run: ({ sdk }, prefix, seconds) =>
      sdk.put(prefix, kib * 1024, { inFlight: SDK_IN_FLIGHT, seconds }, isEncrypted),
    figureOf: perSecond,
  };
}

function sdkGet(kib: number): S3Row {
  const [name, size, inFlight] = [`get-${kib}`, kib * 1024, SDK_IN_FLIGHT];
  return {
    name,
    title: `SDK, GET/s of ${kib} KiB`,
    nodes: [1],
    prepare: ({ sdk }) => sdk.put(name, size, { inFlight, count: SDK_READ_KEYS }),
    run: ({ sdk }, _, seconds) => sdk.get(name, size, SDK_READ_KEYS, { inFlight, seconds }),
    figureOf: perSecond,
  };
}

function multipart({ multipartBytes: bytes }: StoreOptions, isEncrypted: boolean): S3Row {
  const what = isEncrypted ? ' with SSE-S3' : '';
  return {
    name: isEncrypted ? 'sse-multipart' : 'multipart',
    title: `multipart PUT of ${figure(bytes / 1e6, 'MB')}${what}, MB/s`,
    nodes: isEncrypted ? [1] : [1, 3],
    ...(isEncrypted && { plain: 'multipart' }),
    run: async ({ lean }, key) => ({
      ...(await lean.putMultipart(key, bytes, isEncrypted)),
      bytes,
    }),
    figureOf: megabytesPerSecond,
  };
}

function ranges(isEncrypted: boolean): S3Row {
  const name = isEncrypted ? 'sse-ranges' : 'ranges';
  return {
    name,
    title: `ranged GET${isEncrypted ? ' with SSE-S3' : ''}, MB/s`,
    nodes: isEncrypted ? [1] : [1, 3],
    ...(isEncrypted && { plain: 'ranges' }),
    prepare: ({ lean }) => lean.putMultipart(name, RANGED_BYTES, isEncrypted),
    run: ({ lean }, _, seconds) =>
      lean.getRanges(name, RANGED_BYTES, { inFlight: PARTS_IN_FLIGHT, seconds }),
    figureOf: megabytesPerSecond,
  };
}

function leanRows({ inFlight, listedKeys: keys }: StoreOptions): S3Row[] {
  const nodes = [1, 3];
  return [
    {
      ...{ name: 'puts', title: `4 KiB PUT/s, ${inFlight} in flight`, nodes, figureOf: perSecond },
      run: ({ lean }, prefix, seconds) => lean.put(prefix, { inFlight, seconds }),
    },
    {
      ...{ name: 'latency', title: '4 KiB PUT, one in flight, median ms', nodes },
      run: ({ lean }, prefix, seconds) => lean.put(prefix, { inFlight: 1, seconds }),
      figureOf: ({ taskSeconds }) => median(taskSeconds.map((seconds) => seconds * 1000)),
    },
    {
      ...{ name: 'gets', title: `4 KiB GET/s, ${inFlight} in flight`, nodes, figureOf: perSecond },
      prepare: ({ lean }) => lean.put('gets', { inFlight, count: keys }),
      run: ({ lean }, _, seconds) => lean.get('gets', keys, { inFlight, seconds }),
    },
    {
      ...{ name: 'list', title: 'listed keys/s', nodes },
      prepare: ({ lean }) => lean.put('list', { inFlight, count: keys }),
      run: ({ lean }, _, seconds) => lean.list('list', keys, { inFlight: 1, seconds }),
      figureOf: (sample) => perSecond(sample) * keys,
    },
    ranges(false),
    ranges(true),
  ];
}

/** The rows that `--rows` selects, in the order in which they run. `put` selects all `put-N`. */
export function s3RowsOf(options: StoreOptions): S3Row[] {
  const lean = leanRows(options);
  const all = [
    ...lean.slice(0, 1),
    ...SDK_SIZES_KIB.map((kib) => sdkPut(kib, false)),
    ...[4, 1024].map((kib) => sdkPut(kib, true)),
    ...SDK_SIZES_KIB.map(sdkGet),
    ...lean.slice(1),
    multipart(options, false),
    multipart(options, true),
  ];
  const named = (options.rows ?? all.map(({ name }) => name)).flatMap((word) => {
    const found = all.filter(({ name }) => name === word || name.startsWith(`${word}-`));
    if (found.length > 0) return found;
    throw new Error(`--rows takes ${all.map(({ name }) => name).join(', ')}, not ${word}`);
  });
  return all.filter((row) => named.some((one) => one === row || one.plain === row.name));
}
