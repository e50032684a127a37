/** All that MinIO's drives hold besides the objects. It is read quickly, whatever their number. */
import type { Credentials } from '../client/access/access-keys.js';
import { parseMinioPolicy } from '../model/access/minio-policy.js';
import type { BucketSettings } from '../model/namespace.js';
import { isBucketName } from '../s3/http/request.js';
import { readBucket } from './bucket-settings.js';
import type { Source, SourceBucket } from './drives/source.js';
import { type Identities, IdentityReader } from './identities.js';
import { COPY_IT, type Report } from './report.js';
import { readServerSettings, type ServerSettings, type Variables } from './server-settings.js';
import type { MinioSecrets } from './system-files.js';

export interface ConfiguredBucket extends SourceBucket {
  readonly settings: BucketSettings;
}

export interface Configuration {
  readonly buckets: readonly ConfiguredBucket[];
  readonly identities: Identities;
  readonly server: ServerSettings;
  /** The root user's key, unless MinIO is known to have accepted it. */
  readonly refusedRoot: Credentials | undefined;
}

export interface ReadingOptions {
  readonly secrets: MinioSecrets;
  /** Those that MinIO had. */
  readonly variables: Variables;
  readonly report: Report;
  readonly signal: AbortSignal;
}

export async function readConfiguration(
  source: Source,
  options: ReadingOptions,
): Promise<Configuration> {
  const { secrets, report, signal } = options;
  const buckets: ConfiguredBucket[] = [];
  for (const { name, createdMs: folderMs } of await importableBuckets(source, report)) {
    signal.throwIfAborted();
    const { createdMs, settings } = await readBucket(source, name, report);
    buckets.push({ name, createdMs: createdMs ?? Math.floor(Math.max(0, folderMs)), settings });
  }
  const server = await readServerSettings(source, options);
  const identities = await new IdentityReader(source, secrets, server, report).read(signal);
  const refusedRoot = server.rootAccess === 'on' ? undefined : secrets.root;
  return { buckets, identities, server, refusedRoot };
}

export async function importableBuckets(source: Source, report: Report): Promise<SourceBucket[]> {
  const buckets: SourceBucket[] = [];
  for (const bucket of await source.buckets(report)) {
    const { name } = bucket;
    if (name.startsWith('.') || name === 'lost+found') continue;
    if (isBucketName(name)) buckets.push(bucket);
    else if (await hasKeys(source, name)) {
      const text = `no bucket of this store can have this name. ${COPY_IT} into another`;
      report({ kind: 'left-out', subject: `the bucket ${name}`, text });
    }
  }
  return buckets;
}

async function hasKeys(source: Source, folder: string): Promise<boolean> {
  for await (const key of source.keys(folder, () => undefined)) if (key !== undefined) return true;
  return false;
}

/** The names of the policies that decide by the client's address. */
export function policiesOnAddresses({ buckets, identities }: Configuration): string[] {
  const asks = (text: string | undefined): boolean => {
    if (!text) return false;
    const { statements, admin } = parseMinioPolicy(text);
    const conditions = [...statements, ...admin].flatMap((one) => one.conditions);
    return conditions.some(({ key }) => key === 'aws:SourceIp') || /\{aws:SourceIp/i.test(text);
  };
  return [
    ...buckets.filter((one) => asks(one.settings.policy)).map(({ name }) => `of ${name}`),
    ...[...identities.policies].filter(([, text]) => asks(text)).map(([name]) => name),
    ...identities.accounts.filter((one) => asks(one.limitPolicy)).map(({ id }) => `of ${id}`),
  ].map((name) => `the policy ${name}`);
}
