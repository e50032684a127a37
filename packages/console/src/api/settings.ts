/** The settings of a bucket, and the changes to them. */

export type RetentionMode = 'GOVERNANCE' | 'COMPLIANCE';

/** It has either days or years. */
export interface DefaultRetention {
  readonly mode: RetentionMode;
  readonly days?: number;
  readonly years?: number;
}

export interface PublicAccessBlock {
  readonly blockPublicAcls: boolean;
  readonly ignorePublicAcls: boolean;
  readonly blockPublicPolicy: boolean;
  readonly restrictPublicBuckets: boolean;
}

/** An entry of a bucket's ACL. */
export interface BucketGrant {
  /** A user, or with `isGroup` a group such as `AllUsers`. */
  readonly grantee: string;
  readonly isGroup: boolean;
  /** It is for anyone, or for anyone with an access key. */
  readonly isPublic: boolean;
  readonly permission: string;
}

/** Null means no limit. */
export interface BucketQuota {
  readonly bytes: number | null;
  readonly objects: number | null;
}

/** What the console can edit of a lifecycle rule. A null action is not part of it. */
export interface EditableRule {
  readonly id: string;
  readonly isEnabled: boolean;
  /** Empty for the whole bucket. */
  readonly prefix: string;
  readonly expireAfterDays: number | null;
  /** Removes the delete markers that have no version under them. */
  readonly expiresDeleteMarkers: boolean;
  readonly noncurrentDays: number | null;
  /** The newest noncurrent versions, which do not expire. */
  readonly keptVersions: number | null;
  readonly abortUploadsAfterDays: number | null;
}

export interface LifecycleRule extends EditableRule {
  readonly tags: readonly (readonly [string, string])[];
  readonly sizeGreaterThan: number | null;
  readonly sizeLessThan: number | null;
  readonly expireAtMs: number | null;
  /** Otherwise it can only be enabled, disabled and deleted. */
  readonly isEditable: boolean;
}

/** Lets the pages of other sites use the bucket. */
export interface CorsRule {
  readonly id?: string;
  readonly allowedOrigins: readonly string[];
  readonly allowedMethods: readonly string[];
  readonly allowedHeaders: readonly string[];
  readonly exposeHeaders: readonly string[];
  readonly maxAgeSeconds?: number;
}

/** Sends events to a webhook. An empty prefix or suffix fits every key. */
export interface EventRule {
  readonly webhook: string;
  /** Such as `s3:ObjectCreated:*`. */
  readonly events: readonly string[];
  readonly prefix: string;
  readonly suffix: string;
}

export interface Setting<Value> {
  readonly value: Value;
  readonly canChange: boolean;
  /** A change names the revision that it rests on, and is refused if there is another by then. */
  readonly revision: string;
}

/** A setting is null if the access key may not read it. */
export interface BucketSettings {
  /** In Amazon's language, as it was stored. */
  readonly policy: Setting<{ readonly text: string; readonly isPublic: boolean } | null> | null;
  readonly acl: Setting<readonly BucketGrant[]> | null;
  readonly publicAccessBlock: Setting<PublicAccessBlock> | null;
  readonly versioning: Setting<'enabled' | 'suspended' | null> | null;
  readonly lifecycle: Setting<readonly LifecycleRule[]> | null;
  /** Its value is null without object lock. */
  readonly lock: Setting<{ readonly defaultRetention: DefaultRetention | null } | null> | null;
  readonly encryption: Setting<boolean> | null;
  readonly quota: Setting<BucketQuota> | null;
  /** The policy of new objects, such as `rs-2-1`. Its value is null if it is the cluster's. */
  readonly redundancy?: Setting<string | null> | null;
  readonly cors?: Setting<readonly CorsRule[]> | null;
  readonly events?: Setting<readonly EventRule[]> | null;
  readonly tags?: Setting<readonly (readonly [string, string])[]> | null;
}

/** Each changes one setting, and of the lifecycle one rule. */
export type SettingChange =
  /** A document, `download` for public reads of all objects, or null for none. */
  | { readonly action: 'setPolicy'; readonly policy: string | null }
  | { readonly action: 'removePublicGrants' }
  | { readonly action: 'setPublicAccessBlock'; readonly block: PublicAccessBlock }
  | { readonly action: 'setVersioning'; readonly versioning: 'enabled' | 'suspended' }
  | { readonly action: 'addRule' | 'editRule'; readonly rule: EditableRule }
  | { readonly action: 'enableRule' | 'disableRule' | 'deleteRule'; readonly id: string }
  | { readonly action: 'setLock'; readonly defaultRetention: DefaultRetention | null }
  | { readonly action: 'setEncryption'; readonly isEncrypted: boolean }
  | { readonly action: 'setRedundancy'; readonly policy: string | null }
  | { readonly action: 'setCors'; readonly rules: readonly CorsRule[] }
  | { readonly action: 'addEventRule'; readonly rule: EventRule }
  /** `index` is the place of the rule in the setting's value. */
  | { readonly action: 'deleteEventRule'; readonly index: number }
  | { readonly action: 'setTags'; readonly tags: readonly (readonly [string, string])[] }
  | { readonly action: 'setQuota'; readonly quota: BucketQuota };

export interface SettingRequest {
  readonly bucket: string;
  readonly revision: string;
  readonly change: SettingChange;
  /** Accepts the warning that the change has, if any. */
  readonly confirm: boolean;
}
