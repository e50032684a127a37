/** The actions of MinIO's admin API, as policies name them after `admin:`. */
import type { Condition } from './conditions.js';
import { matches, parsePattern } from './patterns.js';

/** Those that a request to this store can need. */
export const ADMIN_ACTIONS = [
  'ServerInfo',
  'Prometheus',
  'CreateUser',
  'DeleteUser',
  'ListUsers',
  'GetUser',
  'EnableUser',
  'DisableUser',
  'AddUserToGroup',
  'RemoveUserFromGroup',
  'GetGroup',
  'ListGroups',
  'EnableGroup',
  'DisableGroup',
  'CreatePolicy',
  'DeletePolicy',
  'GetPolicy',
  'ListUserPolicies',
  'AttachUserOrGroupPolicy',
  'UpdatePolicyAssociation',
  'CreateServiceAccount',
  'UpdateServiceAccount',
  'RemoveServiceAccount',
  'ListServiceAccounts',
  'SetBucketQuota',
  'GetBucketQuota',
] as const;

export type AdminAction = (typeof ADMIN_ACTIONS)[number];

/** The store refuses their requests to everyone, so a `Deny` of them holds. */
const UNSERVED = `BandwidthMonitor CancelBatchJob ConfigUpdate ConsoleLog DataUsageInfo Decommission
  DescribeBatchJob ExportBucketMetadata ExportIAM ForceUnlock GetBucketTarget Heal
  ImportBucketMetadata ImportIAM InspectData KMSCreateKey KMSKeyStatus LicenseInfo ListBatchJobs
  ListTemporaryAccounts ListTier OBDInfo Profiling Rebalance ReplicationDiff ServerTrace
  ServerUpdate ServiceFreeze ServiceRestart ServiceStop SetBucketTarget SetTier SiteReplicationAdd
  SiteReplicationDisable SiteReplicationInfo SiteReplicationOperation SiteReplicationRemove
  SiteReplicationResync StartBatchJob StorageInfo TopLocksInfo`.split(/\s+/);

export const ALL_ADMIN_ACTIONS: readonly string[] = [...ADMIN_ACTIONS, ...UNSERVED];

export interface AdminStatement {
  readonly name: string;
  readonly isDeny: boolean;
  readonly actions: ReadonlySet<string>;
  readonly conditions: readonly Condition[];
}

/** Those that fit an entry of `Action`, which may have wildcards. */
export function adminActionsOf(text: string): string[] {
  const lower = text.toLowerCase().replace(/\*+/g, '*');
  if (!/^[a*?]/.test(lower)) return [];
  const pattern = parsePattern(lower, { hasWildcards: true, hasVariables: false });
  return ALL_ADMIN_ACTIONS.filter((name) => matches(pattern, `admin:${name.toLowerCase()}`));
}
