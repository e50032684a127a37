/** The facts of a finding. Its code says which of them are present. */
export interface FindingFields {
  /** The address of the node that the finding is about, or of the first of several. */
  readonly node?: string;
  /** How many nodes it is about. */
  readonly nodes?: number;
  /** A disk, a folder or a file on `node`, or the first of several. */
  readonly path?: string;
  /** How many paths it is about. */
  readonly paths?: number;
  /** Whether the disk at `path` is in use, has failed, is not there, or has been replaced. */
  readonly diskState?: 'working' | 'failed' | 'missing' | 'replaced';
  /** The state of the disk at `path`, as in its report. */
  readonly state?: string;
  /** The free space that there is. */
  readonly availableBytes?: number;
  /** The free space that a copy needs on one disk. */
  readonly neededBytes?: number;
  /** The size of `containers`. */
  readonly bytes?: number;
  /** Whether `node` counts as dead, and the other nodes have all its data. */
  readonly isRemovable?: boolean;
  /** Which backup has failed: that of the OM and the SCM, or that of the block index. */
  readonly backup?: 'metadata' | 'index';
  /** The address of the node that `node` cannot reach, or reaches badly. */
  readonly peer?: string;
  /** The ports of `peer` that cannot be reached. */
  readonly ports?: readonly number[];
  /** What is wrong with the link from `node` to `peer`. */
  readonly fault?: 'one-way' | 'large-packets' | 'slow';
  /** The container that cannot be copied or moved. */
  readonly containerId?: number;
  /** How many containers the finding is about. */
  readonly containers?: number;
  /** How many of `containers` have the id of another container, which the SCM knows. */
  readonly foreignContainers?: number;
  /** How many blocks of keys no running node has. */
  readonly blocks?: number;
  /** How many objects and secrets cannot be read without `masterKeyIds`. */
  readonly objects?: number;
  /** How many datanodes, disks or copies are needed. */
  readonly needed?: number;
  /** How many of those there are. */
  readonly available?: number;
  /** A redundancy policy, such as `rs-3-1`. */
  readonly policy?: string;
  /** A policy that the cluster can hold as it is. */
  readonly suggestedPolicy?: string;
  /** The service that does not reply, or of which `node` is an unhealthy member. */
  readonly service?: 'om' | 'scm';
  /** The services that have too few voters. */
  readonly services?: readonly ('om' | 'scm')[];
  /** The state of `node` as a member of `service`, as the leader sees it. */
  readonly health?: 'behind' | 'failed' | 'unreachable';
  /** How many voting members each of `services` has. */
  readonly voters?: number;
  /** How far a clock is ahead. It is negative for one that is behind. */
  readonly offsetMs?: number;
  /** The end of a maintenance, in milliseconds since 1970. */
  readonly untilMs?: number;
  /** Whether the work waits for `unfreeze`. */
  readonly isFrozen?: boolean;
  /** The ids of the master keys that `node` lacks, or of its key that is not in use yet. */
  readonly masterKeyIds?: readonly string[];
  /** `BUCKET`, or `/VOLUME/BUCKET` outside the volume of S3. */
  readonly bucket?: string;
  /** The access key whose policy or rights the finding is about. */
  readonly accessKeyId?: string;
  /** The named access policy that has a flawed statement. */
  readonly policyName?: string;
  /** The name of an OpenID provider. */
  readonly provider?: string;
  /** The name of a webhook. */
  readonly webhook?: string;
  /** How many events wait for `webhook`. */
  readonly events?: number;
  /** How many audit records `node` has dropped since it started. */
  readonly records?: number;
}

/** The guides of the manual to which a finding leads. */
export type Guide =
  | 'failed-disk'
  | 'lost-node'
  | 'lost-metadata'
  | 'deleted-objects'
  | 'growing'
  | 'upgrades'
  | 'monitoring'
  | 'cluster'
  | 'network'
  | 'maintenance'
  | 'zones'
  | 'clean-up'
  | 'backups'
  | 'freeze'
  | 'clocks'
  | 'drives-apart'
  | 'differing-copies'
  | 'set-aside'
  | 'erasure-coding'
  | 'encryption'
  | 'access'
  | 'events'
  | 'audit-log'
  | 'single-sign-on'
  | 'import-minio'
  | 'site'
  | 'standby';

/**
 * What holds for every finding with one code. `npm run generate` turns the entries into
 * docs/objectstore/findings.md.
 */
export interface CatalogueEntry {
  readonly severity: 'error' | 'warning';
  readonly fields: readonly (keyof FindingFields)[];
  readonly optionalFields?: readonly (keyof FindingFields)[];
  readonly meaning: string;
  /** What to do in general. A finding's own `next` fits its case. */
  readonly remedy: string;
  /** The guides that have the steps, the likeliest first. */
  readonly guides: readonly [Guide, ...Guide[]];
}

export type Catalogue = Readonly<Record<string, CatalogueEntry>>;
