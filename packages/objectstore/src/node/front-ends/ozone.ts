/** Starts the front end for Ozone's clients, whose code is loaded only then. */
import { type MetricRegistries, withPrefix } from 'kontiki';
import { withDefaults } from '../../common/options.js';
import { isLoopback } from '../../model/address.js';
import { MAX_BLOCK_BYTES } from '../../model/blocks.js';
import { StoreError } from '../../model/errors.js';
import { DEFAULT_OZONE_SETTINGS, type OzoneSettings } from '../../ozone/settings.js';
import type { NodeOptions } from '../config/options.js';
import type { Resources } from '../resources.js';
import type { RoleEnvironment } from '../roles.js';

export const DEFAULT_OZONE_RPC_PORT = 9862;
export const DEFAULT_OZONE_GRPC_PORT = 8981;

/** Where a node listens for Apache Ozone's clients. */
export interface OzoneAddress {
  /** The host name or IP address of both ports. */
  readonly host: string;
  /** The port that serves the OM's protocol over Hadoop RPC. */
  readonly rpcPort: number;
  /** The port that serves the OM's protocol over gRPC. */
  readonly grpcPort: number;
}

const invalid = (message: string): StoreError => new StoreError('InvalidConfiguration', message);

/** Throws before anything is started or stored. */
export function checkOzoneOptions({ ozone, tls, insecure }: NodeOptions): void {
  if (ozone === undefined) return;
  if (tls !== undefined) {
    throw invalid(
      "--ozone does not work with the cluster's TLS: Ozone's clients reach TLS datanodes only " +
        'with Kerberos, which this store lacks. Leave one of them out, or use S3 over HTTPS',
    );
  }
  if (ozone.host !== undefined && !isLoopback(ozone.host) && !insecure) {
    throw invalid(
      `Ozone's ports have no authentication, so anyone who reaches ${ozone.host} could read and ` +
        'delete all data. Give --insecure on a network that you trust',
    );
  }
  settingsOf(ozone.settings);
}

function settingsOf(given: Partial<OzoneSettings> | undefined): OzoneSettings {
  const settings = withDefaults('ozone', DEFAULT_OZONE_SETTINGS, given);
  for (const [name, value] of Object.entries(settings)) {
    const most = name === 'blockBytes' ? MAX_BLOCK_BYTES : 2 ** 31 - 1;
    if (Number.isInteger(value) && value >= 1 && value <= most) continue;
    throw invalid(`the setting ozone.${name} must be a whole number from 1 to ${most}`);
  }
  return settings;
}

export async function startOzone(
  environment: RoleEnvironment & { readonly metrics: MetricRegistries },
  resources: Resources,
): Promise<OzoneAddress> {
  const { options, client, metrics, runtime, logger, bindHost } = environment;
  const { host = bindHost, rpcPort, grpcPort, settings } = options.ozone ?? {};
  const { startOzoneFrontEnd } = await import('../../ozone/index.js');
  const frontEnd = await startOzoneFrontEnd({
    om: client.om,
    scm: client.scm,
    host,
    rpcPort: rpcPort ?? DEFAULT_OZONE_RPC_PORT,
    grpcPort: grpcPort ?? DEFAULT_OZONE_GRPC_PORT,
    settings: settingsOf(settings),
    audit: environment.audit?.record,
    metrics,
    runtime,
    logger: withPrefix(logger, 'ozone'),
  });
  resources.add("Ozone's ports", frontEnd);
  return { host, rpcPort: frontEnd.rpcPort, grpcPort: frontEnd.grpcPort };
}
