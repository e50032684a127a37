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
  | { readonly action: 'setQuota'; readonly quota: BucketQuota };

export interface SettingRequest {
  readonly bucket: string;
  readonly revision: string;
  readonly change: SettingChange;
  /** Accepts the warning that the change has, if any. */
  readonly confirm: boolean;
}
