import { type Logger, withPrefix } from 'kontiki';
import type { ClusterClient } from '../../client/cluster-client.js';
import { SharedClock } from '../../client/shared-clock.js';
import {
  type S3Gateway,
  type S3GatewayOptions,
  s3SettingsOf,
  startS3Gateway,
} from '../../s3/index.js';
import type { S3Options } from '../config/options.js';

export const DEFAULT_S3_PORT = 9878;
export const DEFAULT_HOST = '127.0.0.1';

/** What differs between the gateway of the main thread and that of another. */
export interface GatewayContext
  extends Pick<S3GatewayOptions, 'spool' | 'health' | 'platform' | 'metrics' | 'team' | 'audit'> {
  readonly client: ClusterClient;
  readonly logger: Logger;
}

/** Starts the S3 gateway of the calling thread. */
export async function startGateway(s3: S3Options, context: GatewayContext): Promise<S3Gateway> {
  const { client, logger, ...own } = context;
  const { runtime } = client;
  const clock = new SharedClock(client.om, runtime.clock, logger);
  await clock.refresh();
  return await startS3Gateway({
    ...s3,
    ...own,
    om: client.om,
    data: client.data,
    cluster: client,
    host: s3.host ?? DEFAULT_HOST,
    port: s3.port ?? DEFAULT_S3_PORT,
    settings: s3SettingsOf(s3.settings),
    runtime: { ...runtime, clock },
    logger: withPrefix(logger, 's3'),
  });
}
