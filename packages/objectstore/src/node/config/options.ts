import type { Logger, RaftOptions, TlsOptions } from 'kontiki';
import * as v from 'valibot';
import type { Credentials } from '../../client/access/access-keys.js';
import type { Declarations } from '../../client/access/declarations.js';
import type { TransferSettings } from '../../client/settings.js';
import {
  anyObject,
  callback,
  checkOptions,
  flag,
  signal,
  text,
  texts,
} from '../../common/options.js';
import type { DatanodeSettings } from '../../datanode/index.js';
import { cleanCredential } from '../../model/credentials.js';
import { StoreError } from '../../model/errors.js';
import { parseRedundancy, type Redundancy } from '../../model/redundancy.js';
import { checkZone } from '../../model/zones.js';
import type { OmSettings } from '../../om/index.js';
import type { OzoneSettings } from '../../ozone/settings.js';
import { ROLE_NAMES, type RoleName } from '../../rpc/api/node-api.js';
import type { S3Settings } from '../../s3/index.js';
import type { ScmSettings } from '../../scm/index.js';
import { AUDIT_OPTIONS, type AuditOptions } from './audit-options.js';

/** The options of the OM, the SCM or the datanode. */
export interface RoleOptions<Settings> {
  /**
   * Whether a follower appends one batch of log entries at a time, each after the previous one is
   * durable. Default: false, so that appends overlap.
   */
  readonly compose?: boolean | undefined;
  /** Any other settings of the role's Raft server. */
  readonly raft?: RaftOptions | undefined;
  /** The role's own settings. Those that are left out have their defaults. */
  readonly settings?: Partial<Settings> | undefined;
}

/** Where one of a node's HTTP servers listens. */
export interface ListenOptions {
  /** Default: 127.0.0.1. */
  readonly host?: string | undefined;
  /** 0 picks a free port. */
  readonly port?: number | undefined;
}

/** A certificate chain and its key, in PEM. */
export interface HttpsOptions {
  /** The server's certificate and then any intermediate ones: the PEM itself, not a path. */
  readonly cert: string | Buffer;
  /** The certificate's private key: the PEM itself, not a path. */
  readonly key: string | Buffer;
}

/** The web console. The default port is the node's port + 7. */
export interface ConsoleOptions extends ListenOptions {
  /** Lets administrators decommission and remove nodes. Default: false. */
  readonly allowChanges?: boolean | undefined;
  /** Host names under which browsers reach it, besides `localhost` and IP addresses. */
  readonly allowedHosts?: readonly string[] | undefined;
  /** The origin of the S3 gateway in share links. Default: that of this node. */
  readonly s3Url?: string | undefined;
  /** Serves the console over HTTPS. Default: plain HTTP. */
  readonly tls?: HttpsOptions | undefined;
}

/** The default port is 9878. */
export interface S3Options extends ListenOptions {
  /** Serves S3 over HTTPS. Default: plain HTTP. */
  readonly tls?: HttpsOptions | undefined;
  /** Domains below which host names are buckets. Default: `localhost`. */
  readonly domains?: readonly string[] | undefined;
  /** Addresses and networks of proxies whose `X-Forwarded-For` and `X-Forwarded-Proto` count. */
  readonly trustedProxies?: readonly string[] | undefined;
  /** Origins, or `*`, whose pages may use the buckets that have no CORS rules. */
  readonly allowedOrigins?: readonly string[] | undefined;
  /** Lets policies and ACLs allow writes without credentials. Default: false. */
  readonly allowAnonymousWrites?: boolean | undefined;
  /** Encrypts all that is written through this node's S3 and console. Default: false. */
  readonly autoEncrypt?: boolean | undefined;
  /** MinIO's paths for Prometheus need no token. Default: false. */
  readonly publicMetrics?: boolean | undefined;
  /** Gets one line for each request. */
  readonly accessLog?: ((line: string) => void) | undefined;
  /** Further settings of the gateway. Those that are left out have their defaults. */
  readonly settings?: Partial<S3Settings> | undefined;
}

/** The ports for Apache Ozone's clients. They have no authentication; 0 picks a free port. */
export interface OzoneOptions {
  /** Default: the interface of the cluster's ports, which these clients need too. */
  readonly host?: string | undefined;
  /** For Hadoop RPC. Default: 9862. */
  readonly rpcPort?: number | undefined;
  /** Default: 8981. */
  readonly grpcPort?: number | undefined;
  /** Further settings of these ports. Those that are left out have their defaults. */
  readonly settings?: Partial<OzoneSettings> | undefined;
}

/** The options of `startNode`. */
export interface NodeOptions {
  /**
   * Holds the node's identity, metadata and Raft logs, and by default its blocks. With `disks` it
   * is optional, and belongs on the fastest drive: the disks then have copies of the metadata, as
   * many as the policy needs.
   */
  readonly directory?: string | undefined;
  /**
   * A directory on each disk for blocks. One that holds containers is used even if it is left out.
   */
  readonly disks?: readonly string[] | undefined;
  /**
   * The rack or site of the node. Replicas are spread over zones. A datanode that is started
   * without one stays in the zone that it had.
   */
  readonly zone?: string | undefined;
  /**
   * The zone whose nodes lead the OM, the SCM and the pipelines whenever they can. It needs `zone`.
   */
  readonly leaderZone?: string | undefined;
  /**
   * `host:port`, at which nodes and clients reach this node. It listens on this port and the next
   * five. Default: the one of `peers` that is this machine's, the stored one, or 127.0.0.1:9854.
   */
  readonly address?: string | undefined;
  /** Short for the default address with this port. */
  readonly port?: number | undefined;
  /** The interface for the cluster's ports. Default: the host of the address. */
  readonly bindHost?: string | undefined;
  /** The addresses of the nodes that form a new cluster together, this one included. */
  readonly peers?: readonly string[] | undefined;
  /** The addresses of any nodes of a running cluster. */
  readonly join?: readonly string[] | undefined;
  /** The new addresses of nodes that have moved, by their old ones. This node may be among them. */
  readonly moved?: Readonly<Record<string, string>> | undefined;
  /**
   * Default: the stored ones; at the first start all four, but a joining node is an OM and an SCM
   * only while they have fewer than three members.
   */
  readonly roles?: readonly RoleName[] | undefined;
  /**
   * The replica count of a new cluster. It may raise that of an existing one, and never lowers it.
   * Default: 1, and 3 from the time it has three nodes. On a single node with as many `disks`,
   * 2 and 3 stand for the `redundancy` `mirror-2` and `mirror-3`.
   */
  readonly replicas?: number | undefined;
  /**
   * The policy of a store that has never been given one, such as `rs-2-1`. A start does not change
   * an earlier choice. Default: `replicas`, but a new single node with several `disks` and no
   * `directory` gets as much parity as MinIO would give it.
   */
  readonly redundancy?: Redundancy | undefined;
  /** Mutual TLS for the cluster's ports. Without it they listen on loopback only. */
  readonly tls?: TlsOptions | undefined;
  /** Lets ports without authentication listen beyond loopback. Anyone there has full control. */
  readonly insecure?: boolean | undefined;
  /** An administrator's access key. Default: the first start generates one. */
  readonly accessKey?: Credentials | undefined;
  /** Buckets to create if they are missing. */
  readonly buckets?: readonly string[] | undefined;
  /** Access keys, buckets and webhooks that each start creates or updates. */
  readonly declarations?: Declarations | undefined;
  /**
   * For encryption at rest: keys of 32 bytes, in base64 or hex. The first is the current one, and
   * the others are former ones. Every member of the OM needs the same.
   */
  readonly masterKeys?: readonly string[] | undefined;
  /** Starts although the store's master key is missing. What that key protects cannot be read. */
  readonly masterKeyLost?: boolean | undefined;
  /** The address and the settings of the S3 gateway, with the role `s3`. */
  readonly s3?: S3Options | undefined;
  /** Serves Apache Ozone's clients. Default: off. */
  readonly ozone?: OzoneOptions | undefined;
  /** Serves `/metrics`, `/livez` and `/readyz`. Default: off. */
  readonly monitoring?: ListenOptions | undefined;
  /** Records each action of a user that this node serves. Default: off. */
  readonly audit?: AuditOptions | undefined;
  /** Serves the web console. Default: off. */
  readonly console?: ConsoleOptions | undefined;
  /** Settings of the OM, which holds buckets and keys, and of its Raft server. */
  readonly om?: RoleOptions<OmSettings> | undefined;
  /** Settings of the SCM, which places and repairs containers, and of its Raft server. */
  readonly scm?: RoleOptions<ScmSettings> | undefined;
  /** Settings of the datanode, which stores blocks, and of its Raft server. */
  readonly datanode?: RoleOptions<DatanodeSettings> | undefined;
  /** How the gateways move bytes. */
  readonly transfer?: Partial<TransferSettings> | undefined;
  /** Keys as in `ozone-site.xml`. Raft keys override the options above; others yield to them. */
  readonly properties?: Readonly<Record<string, string>> | undefined;
  /** Gets the log lines of the node and of all its roles. */
  readonly logger?: Logger | undefined;
  /** Aborts the start, which otherwise waits for the other nodes as long as it takes. */
  readonly signal?: AbortSignal | undefined;
}

const port = v.optional(v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(65_535)));
const listen = { host: text, port };
const origin = v.optional(v.pipe(v.string(), v.url(), v.regex(/^https?:\/\/[^/?#]+\/?$/)));
const role = v.optional(v.strictObject({ compose: flag, raft: anyObject, settings: anyObject }));

const NODE_OPTIONS: Readonly<Record<keyof NodeOptions, v.GenericSchema>> = {
  directory: v.optional(v.pipe(v.string(), v.minLength(1))),
  disks: texts,
  zone: text,
  leaderZone: text,
  address: text,
  port,
  bindHost: text,
  peers: texts,
  join: texts,
  moved: v.optional(v.record(v.string(), v.string())),
  roles: v.optional(v.pipe(v.array(v.picklist(ROLE_NAMES)), v.minLength(1))),
  replicas: v.optional(v.picklist([1, 2, 3])),
  redundancy: text,
  tls: anyObject,
  insecure: flag,
  accessKey: v.optional(v.strictObject({ id: v.string(), secret: v.string() })),
  buckets: texts,
  declarations: anyObject,
  masterKeys: texts,
  masterKeyLost: flag,
  s3: v.optional(
    v.strictObject({
      ...listen,
      tls: anyObject,
      domains: texts,
      trustedProxies: texts,
      allowedOrigins: texts,
      allowAnonymousWrites: flag,
      autoEncrypt: flag,
      publicMetrics: flag,
      accessLog: callback,
      settings: anyObject,
    }),
  ),
  ozone: v.optional(
    v.strictObject({ host: text, rpcPort: port, grpcPort: port, settings: anyObject }),
  ),
  monitoring: v.optional(v.strictObject(listen)),
  console: v.optional(
    v.strictObject({
      ...listen,
      allowChanges: flag,
      allowedHosts: texts,
      s3Url: origin,
      tls: anyObject,
    }),
  ),
  audit: AUDIT_OPTIONS,
  om: role,
  scm: role,
  datanode: role,
  transfer: anyObject,
  properties: v.optional(v.record(v.string(), v.string())),
  logger: anyObject,
  signal,
};

export function checkNodeOptions(options: NodeOptions): void {
  checkOptions('startNode', options, NODE_OPTIONS);
  if (options.directory === undefined && !options.disks?.length) {
    throw new StoreError('InvalidArgument', 'startNode needs a `directory`, or `disks`');
  }
  if (options.disks?.some((disk) => disk.trim() === '')) {
    throw new StoreError('InvalidArgument', 'a directory in `disks` (--disk) is empty: name one');
  }
  if (options.redundancy !== undefined) parseRedundancy(options.redundancy);
  if (options.zone !== undefined) checkZone(options.zone);
  if (options.leaderZone !== undefined) checkZone(options.leaderZone);
  if (options.leaderZone !== undefined && options.zone === undefined) {
    throw new StoreError(
      'InvalidConfiguration',
      'leaderZone (--leader-zone) needs the zone of this node: give --zone too',
    );
  }
  if (options.accessKey !== undefined) cleanPresetKey(options.accessKey);
}

export function cleanPresetKey({ id, secret }: Credentials): Credentials {
  return {
    id: cleanCredential('the preset access key (KONTIKI_ACCESS_KEY)', id),
    secret: cleanCredential('the preset secret key (KONTIKI_SECRET_KEY)', secret),
  };
}
