/** MinIO's paths for Prometheus, with the series that have an exact equivalent (S3-92). */
import { createHmac } from 'node:crypto';
import * as v from 'valibot';
import { decideAdmin } from '../../model/access/admin-rights.js';
import { whyUnusable } from '../../model/access/identities.js';
import { S3_VOLUME } from '../../model/namespace.js';
import { widthOf } from '../../model/redundancy.js';
import { CURRENT } from '../../rpc/api/om-api.js';
import { commonValuesOf, enforce } from '../access.js';
import { isSameSignature } from '../auth/credentials.js';
import type { Call, Services } from '../call.js';
import { S3Error } from '../errors.js';
import type { Reply } from '../http/reply.js';
import { readOverview } from './overview.js';

export const METRICS_PATH =
  /^(?:v2\/metrics\/(cluster|bucket|node|resource)|prometheus\/metrics|metrics\/(v3)(\/.*)?)$/;

/** Anyone may be able to ask, and a reading takes calls to every node, so scrapes share one. */
const REUSE_MS = 5000;
const MAX_BUCKETS = 1000;

const HEADER = v.object({ alg: v.picklist(['HS256', 'HS384', 'HS512']) });
const CLAIMS = v.object({
  iss: v.literal('prometheus'),
  sub: v.pipe(v.string(), v.maxLength(128)),
  exp: v.number(),
});

/** Each has its name after `minio_cluster_`, and its name after `minio_cluster_health_` in v3. */
const CLUSTER_SERIES = [
  ['capacity_raw_total_bytes', 'capacity_raw_total_bytes', 'Capacity of the online drives'],
  ['capacity_raw_free_bytes', 'capacity_raw_free_bytes', 'Free space on the online drives'],
  ['capacity_usable_total_bytes', 'capacity_usable_total_bytes', 'Capacity without redundancy'],
  ['capacity_usable_free_bytes', 'capacity_usable_free_bytes', 'Free space without redundancy'],
  ['drive_total', 'drives_count', 'Drives'],
  ['drive_online_total', 'drives_online_count', 'Drives that are in use'],
  ['drive_offline_total', 'drives_offline_count', 'Drives that have failed, or whose node is down'],
  ['nodes_online_total', 'nodes_online_count', 'Nodes that reply'],
  ['nodes_offline_total', 'nodes_offline_count', 'Nodes that do not reply'],
  ['health_status', undefined, '1 while /minio/health/cluster replies with 200'],
  ['bucket_total', undefined, 'Buckets'],
  ['usage_total_bytes', undefined, 'Size of all versions of all objects'],
] as const;

type ClusterValues = Partial<Record<(typeof CLUSTER_SERIES)[number][0], number>>;
type Scrape = Pick<Call, 'services' | 'request' | 'client'>;

function gauge(
  name: string,
  help: string,
  samples: readonly (readonly [string, number])[],
): string {
  const lines = samples.map(([labels, value]) => `${name}${labels && `{${labels}}`} ${value}\n`);
  return lines.length === 0
    ? ''
    : `# HELP ${name} ${help}\n# TYPE ${name} gauge\n${lines.join('')}`;
}

async function readCluster({ cluster, checkReady }: Services): Promise<ClusterValues> {
  const [{ servers, usage, code }, [ready]] = await Promise.all([
    readOverview(cluster),
    Promise.allSettled([checkReady?.()]),
  ]);
  const drives = servers.flatMap((server) => server.drives);
  const online = drives.filter(({ isOnline }) => isOnline);
  const totalBytes = online.reduce((sum, drive) => sum + drive.capacityBytes, 0);
  const freeBytes = online.reduce((sum, drive) => sum + drive.freeBytes, 0);
  const nodesOnline = servers.filter(({ isOnline }) => isOnline).length;
  const share = code && code.k / widthOf(code);
  return {
    health_status: Number(ready.status === 'fulfilled' && usage !== undefined),
    ...(usage && { bucket_total: usage.buckets, usage_total_bytes: usage.usedBytes }),
    ...(share && {
      capacity_raw_total_bytes: totalBytes,
      capacity_raw_free_bytes: freeBytes,
      capacity_usable_total_bytes: Math.floor(totalBytes * share),
      capacity_usable_free_bytes: Math.floor(freeBytes * share),
      drive_total: drives.length,
      drive_online_total: online.length,
      drive_offline_total: drives.length - online.length,
      nodes_online_total: nodesOnline,
      nodes_offline_total: servers.length - nodesOnline,
    }),
  };
}

/** A reading is used until `REUSE_MS` after it has ended, so no two run at once. */
function shared<Value>(read: (services: Services) => Promise<Value>) {
  const readings = new WeakMap<Services, { untilMs: number; readonly value: Promise<Value> }>();
  return (services: Services): Promise<Value> => {
    const { clock } = services.runtime;
    const known = readings.get(services);
    if (known !== undefined && clock.nowMs() < known.untilMs) return known.value;
    const reading = {
      untilMs: Number.POSITIVE_INFINITY,
      value: read(services).finally(() => {
        reading.untilMs = clock.nowMs() + REUSE_MS;
      }),
    };
    readings.set(services, reading);
    return reading.value;
  };
}

const clusterValues = shared(readCluster);
const firstBuckets = shared(async ({ om }) => {
  const { items } = await om.call('listBuckets', { volume: S3_VOLUME, limit: MAX_BUCKETS });
  return items.map(({ name, usedBytes, quota }) => ({ name, usedBytes, quotaBytes: quota?.bytes }));
});

async function textOf({ services, request }: Scrape): Promise<string> {
  const [, group = 'cluster', v3, below = ''] = METRICS_PATH.exec(request.key) ?? [];
  const server = `server="${(request.headers.get('host') ?? '').replace(/[^\w.:[\]-]/g, '')}"`;
  if (group === 'bucket') {
    const buckets = await firstBuckets(services);
    const samplesOf = (field: 'usedBytes' | 'quotaBytes') =>
      buckets.flatMap(({ name, [field]: value }) =>
        value === undefined ? [] : [[`bucket="${name}",${server}`, value] as const],
      );
    return (
      gauge('minio_bucket_usage_total_bytes', 'Size of all versions', samplesOf('usedBytes')) +
      gauge('minio_bucket_quota_total_bytes', 'Quota on that size', samplesOf('quotaBytes'))
    );
  }
  if (group !== 'cluster' || !/^(\/cluster(\/health)?)?\/?$/.test(below)) {
    return "# No series here has an equivalent. Scrape /metrics on the node's metrics port.\n";
  }
  const values = await clusterValues(services);
  return CLUSTER_SERIES.map(([name, nameInV3, help]) => {
    const value = values[name];
    if (value === undefined || (v3 && nameInV3 === undefined)) return '';
    return v3
      ? gauge(`minio_cluster_health_${nameInV3}`, help, [['', value]])
      : gauge(`minio_cluster_${name}`, help, [[server, value]]);
  }).join('');
}

function parsePart<Schema extends v.GenericSchema>(schema: Schema, part = '') {
  try {
    return v.parse(schema, JSON.parse(Buffer.from(part, 'base64url').toString()));
  } catch {
    // It is no token of `mc`, which the caller is told.
    return undefined;
  }
}

/** The token is a JWT that `mc` signs with the secret of the access key that it names. */
async function authorize(scrape: Scrape): Promise<void> {
  const { services, request } = scrape;
  const [, ...parts] =
    /^Bearer +([\w-]+)\.([\w-]+)\.([\w-]+)$/i.exec(request.headers.get('authorization') ?? '') ??
    [];
  const [head, body, signature = ''] = parts;
  const header = parsePart(HEADER, head);
  const claims = parsePart(CLAIMS, body);
  const next =
    'Make one with `mc admin prometheus generate`, or set MINIO_PROMETHEUS_AUTH_TYPE=public.';
  const refusal = new S3Error('AccessDenied', `The metrics need a valid bearer token. ${next}`);
  if (header === undefined || claims === undefined) throw refusal;
  const args = { volume: S3_VOLUME, accessKeyId: claims.sub, ...CURRENT };
  const { accessKey: principal } = await services.om.call('lookup', args);
  if (principal === undefined) throw refusal;
  const hmac = createHmac(`sha${header.alg.slice(2)}`, principal.secret).update(`${head}.${body}`);
  const timeMs = services.runtime.clock.wallTimeMs();
  const hasEnded = timeMs >= claims.exp * 1000 || whyUnusable(principal, timeMs) !== undefined;
  if (!isSameSignature(hmac.digest('base64url'), signature) || hasEnded) throw refusal;
  const values = commonValuesOf({ ...scrape, timeMs, operation: 'Metrics', signing: undefined });
  enforce(decideAdmin({ principal, action: 'Prometheus', values }));
}

export async function serveMetrics(scrape: Scrape): Promise<Reply> {
  if (!scrape.services.hasPublicMetrics) await authorize(scrape);
  const headers = ['Content-Type', 'text/plain; version=0.0.4; charset=utf-8'];
  return { headers, bytes: Buffer.from(await textOf(scrape)) };
}
