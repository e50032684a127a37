/** The findings about the OM and the SCM, their members, and what they depend on. */
import type { Catalogue } from './entry.js';

export const SERVICE_FINDINGS = {
  ServiceUnavailable: {
    severity: 'error',
    fields: ['service'],
    meaning: 'The OM or the SCM does not reply.',
    remedy: 'Start a majority of its members. If they are permanently lost, run `recover`.',
    guides: ['lost-node', 'lost-metadata'],
  },
  NodeUnreachable: {
    severity: 'warning',
    fields: ['node', 'isRemovable'],
    meaning: 'A node does not reply to `status`.',
    remedy:
      'Start it. If it already runs, it may be waiting for drives or space: read its log. ' +
      'If it is permanently lost and `status` offers `node remove` (`isRemovable`), ' +
      'run that, and join a new node.',
    guides: ['lost-node'],
  },
  NodeOutdated: {
    severity: 'warning',
    fields: ['node'],
    meaning: 'A node runs 0.1.0, which cannot check its disks and its clock.',
    remedy: 'Upgrade it.',
    guides: ['upgrades'],
  },
  MemberUnhealthy: {
    severity: 'warning',
    fields: ['node', 'service', 'health'],
    meaning: 'A member of the OM or the SCM is behind, has failed, or is cut off from its leader.',
    remedy: 'Wait if it has just started. Otherwise read its log, and check its ports and disk.',
    guides: ['lost-node'],
  },
  OtherStoreAtAddress: {
    severity: 'error',
    fields: ['node'],
    meaning: 'A member was started without its directory, or on a copy from before the store grew.',
    remedy: 'Mount its directory, or follow the message with which it has stopped.',
    guides: ['lost-metadata'],
  },
  AddressClaimed: {
    severity: 'error',
    fields: ['node', 'peer'],
    meaning: 'Another store, which has no leader, has a member at the address of this single node.',
    remedy: 'If this node is that member, stop it and mount its directory. If not, stop the other.',
    guides: ['lost-metadata'],
  },
  TooFewVoters: {
    severity: 'warning',
    fields: ['services', 'voters'],
    meaning: 'In a store of several nodes, the OM or the SCM would stop with the loss of one.',
    remedy: 'Join nodes with the roles om and scm until three of them run.',
    guides: ['growing'],
  },
  PortsUnreachable: {
    severity: 'warning',
    fields: ['node', 'peer', 'ports'],
    meaning:
      'A node cannot reach ports of another, which it needs at the latest when a leader fails.',
    remedy: "Check the firewall, and the other node's `--bind`.",
    guides: ['cluster'],
  },
  NodeCutOff: {
    severity: 'warning',
    fields: ['node'],
    meaning:
      'A node runs, but has no working links to the others, which reach each other. It leads ' +
      'nothing, is not ready, and counts as silent.',
    remedy: 'Repair its network. It then returns by itself.',
    guides: ['network'],
  },
  LinkFaulty: {
    severity: 'warning',
    fields: ['node', 'peer', 'fault'],
    meaning: 'The link between two nodes is one-way, loses large packets, or is slow.',
    remedy: 'Check the firewall, the MTU or the speed of the node that several findings share.',
    guides: ['network'],
  },
  ClockOff: {
    severity: 'warning',
    fields: ['node', 'offsetMs'],
    meaning:
      "The clock of a node differs from the OM's time by more than `om.clockToleranceMs`, which " +
      'is 10 seconds by default.',
    remedy: 'Correct the clock that is wrong.',
    guides: ['clocks'],
  },
  ClocksDisagree: {
    severity: 'warning',
    fields: [],
    meaning: "No majority of the OM's members agrees on the time, so lifecycle rules are paused.",
    remedy: 'Correct the clocks, and start the members that are down.',
    guides: ['clocks'],
  },
  ClockJumped: {
    severity: 'warning',
    fields: ['offsetMs'],
    meaning: "The clock of the OM's only voter has jumped, so lifecycle rules are paused.",
    remedy:
      'Correct the clock. If it is right, run `accept-clock`. A pause for a jump of up to a ' +
      'week also ends by itself, after an hour for each day of the jump.',
    guides: ['clocks'],
  },
  DirectoryUnreadable: {
    severity: 'error',
    fields: ['node', 'path'],
    meaning: 'A node cannot read its `--dir`.',
    remedy: 'Mount or repair it, and restart the node.',
    guides: ['lost-metadata'],
  },
  DirectoryNearlyFull: {
    severity: 'warning',
    fields: ['node', 'path', 'availableBytes'],
    meaning: "The file system of a node's `--dir` has little space left.",
    remedy: 'Free space there: the node takes no uploads when it is full.',
    guides: ['growing'],
  },
  DirectoryFull: {
    severity: 'error',
    fields: ['node', 'path', 'availableBytes'],
    meaning: "The file system of a node's `--dir` has less than 8 MiB left.",
    remedy: 'Free space there at once: the node takes no uploads when it is full.',
    guides: ['growing'],
  },
  MetadataWithoutHost: {
    severity: 'warning',
    fields: ['node', 'path'],
    meaning: 'A copy of the metadata has no process of its own, so its drive can stop the node.',
    remedy:
      'Restart the node. If this returns, let it start processes, or raise its limit on tasks.',
    guides: ['failed-disk'],
  },
  DriveOutsideQuorum: {
    severity: 'warning',
    fields: ['node', 'path'],
    meaning: "A drive is new or has returned, and does not count for its node's quorum yet.",
    remedy: 'Wait a few minutes before you take out another drive, and then check this one.',
    guides: ['failed-disk'],
  },
  DirectoryUnused: {
    severity: 'warning',
    fields: ['node', 'path'],
    meaning: 'A node cannot use its `--dir`, and runs from the copies on its disks.',
    remedy: 'Mount, repair or replace that drive. The directory is filled again by itself.',
    guides: ['failed-disk'],
  },
  MetadataCopiesLacking: {
    severity: 'warning',
    fields: ['node', 'available', 'needed'],
    optionalFields: ['path'],
    meaning: "A node's metadata survives the loss of fewer drives than its policy does.",
    remedy: 'Wait while a copy is made. If none is, repair the drive of `path`, or add a disk.',
    guides: ['failed-disk'],
  },
  MetadataCopiesDiffer: {
    severity: 'error',
    fields: ['node'],
    meaning: "The copies of a database on a node's drives differ, and no majority of them agrees.",
    remedy: 'Stop the clients, freeze the store, and choose the copy that has the right keys.',
    guides: ['differing-copies'],
  },
  MetadataDiverged: {
    severity: 'error',
    fields: ['node', 'path'],
    meaning: 'A node has run on two sets of drives in turn, and lacks the writes of one of them.',
    remedy:
      'Get the missing writes back from the folder that `status` names, or move it out of the ' +
      'store to go on without them. Until it is gone, `fsck --repair` is refused.',
    guides: ['drives-apart'],
  },
  MetadataSetAside: {
    severity: 'warning',
    fields: ['node', 'path'],
    meaning: 'A drive had metadata that may have changes which the current copies lack.',
    remedy:
      'If no bucket or key is missing, move that folder out of the store. Until it is gone, ' +
      '`fsck --repair` is refused.',
    guides: ['set-aside'],
  },
  NodeBusy: {
    severity: 'warning',
    fields: ['node'],
    meaning: 'A node could not examine its drives in time, or has met an error on one.',
    remedy:
      'Repeat the command. A drive that hangs or fails is named within seconds. For EACCES or ' +
      "EPERM, give the node's user all files of each `--disk` and `--dir`.",
    guides: ['failed-disk'],
  },
  FormerMetadata: {
    severity: 'warning',
    fields: ['node', 'path'],
    meaning: 'A node keeps the metadata that it had before it joined the OM or the SCM again.',
    remedy: 'If no bucket or key is missing, move that folder out of the store.',
    guides: ['lost-metadata', 'clean-up'],
  },
  LaterMetadata: {
    severity: 'error',
    fields: ['node', 'path'],
    meaning: 'A node has later metadata than the cluster was restored from.',
    remedy: 'Restore from the later backup, or move that folder out of the store.',
    guides: ['lost-metadata'],
  },
  LaterBackup: {
    severity: 'error',
    fields: ['node', 'path'],
    meaning: 'A backup has come further than the metadata, or is unreadable and may have done so.',
    remedy:
      'If keys are missing, name that backup with `restore --from`. Otherwise, or after that ' +
      'restore, move it out of the store. Until it is gone, `fsck --repair` is refused.',
    guides: ['backups'],
  },
  MasterKeyUnused: {
    severity: 'warning',
    fields: ['node', 'masterKeyIds'],
    meaning: 'The store does not use the first master key of a node yet.',
    remedy: 'Start every member of the OM with the same first key.',
    guides: ['encryption'],
  },
  MasterKeyMissing: {
    severity: 'error',
    fields: ['node', 'masterKeyIds'],
    meaning: "A member of the OM lacks the store's master key.",
    remedy: 'Restart it with that key. If the key is lost, give every member a new one.',
    guides: ['encryption'],
  },
  FormerMasterKeyMissing: {
    severity: 'warning',
    fields: ['node', 'masterKeyIds'],
    meaning: 'A member of the OM lacks a former master key, and looks for what still needs it.',
    remedy: 'Wait until that is done.',
    guides: ['encryption'],
  },
  FormerMasterKeyNeeded: {
    severity: 'error',
    fields: ['node', 'masterKeyIds', 'objects'],
    meaning: 'Objects or secrets cannot be read, because they need a former master key.',
    remedy: 'Give every member of the OM that key too. If it is lost, replace or delete them.',
    guides: ['encryption'],
  },
  BackupOverdue: {
    severity: 'warning',
    fields: [],
    meaning: 'A backup of the metadata has been due for more than an interval.',
    remedy: 'Run `backup`, which says why it fails.',
    guides: ['backups'],
  },
  BackupNeedsFormerKey: {
    severity: 'warning',
    fields: [],
    meaning: 'Every backup on the disks is from before the last rotation of the master key.',
    remedy: 'Keep the former key until this ends. Wait a minute, or run `backup`.',
    guides: ['encryption'],
  },
  PolicyFlawed: {
    severity: 'warning',
    fields: [],
    optionalFields: ['bucket', 'accessKeyId', 'policyName'],
    meaning: 'A statement in the policy of a bucket or an access key does not do what it says.',
    remedy: 'Correct the statement as the finding says, and store the policy again.',
    guides: ['access'],
  },
  KeyExceedsUser: {
    severity: 'warning',
    fields: ['accessKeyId'],
    meaning:
      "An access key is not limited by its user's policies, and does not end with that user.",
    remedy: 'Create a new key for the user, and revoke this one.',
    guides: ['access'],
  },
  ProviderUnusable: {
    severity: 'warning',
    fields: ['provider'],
    meaning:
      'An OpenID provider is unreachable, is turned off, has another issuer, or names a missing ' +
      'policy. Or 10,000 users are signed in, so that no new one can.',
    remedy: 'Do what the finding says. Sessions that have begun go on.',
    guides: ['single-sign-on'],
  },
  ProviderUnsafe: {
    severity: 'warning',
    fields: ['provider'],
    meaning: 'An OpenID provider gives its policies to every subject, or is reached without TLS.',
    remedy: 'Declare it in a file, with `require` and an `https:` address.',
    guides: ['single-sign-on'],
  },
  ImportUnfinished: {
    severity: 'warning',
    fields: ['bucket'],
    meaning:
      'An import from MinIO waits, runs or was interrupted. Its buckets are hidden and take space.',
    remedy: 'Let it end, repeat `import-minio`, or run `import-minio --discard`.',
    guides: ['import-minio'],
  },
  ImportUnverified: {
    severity: 'warning',
    fields: ['bucket'],
    meaning: "An imported bucket was not compared with MinIO's drives, whose files must stay.",
    remedy: 'Run `import-minio --verify`. If the drives are gone, run `import-minio --accept`.',
    guides: ['import-minio'],
  },
  ImportIncomplete: {
    severity: 'warning',
    fields: [],
    meaning: "Some of MinIO's objects, settings or users were left out, or differ in the store.",
    remedy: 'Run `import-minio --verify --repair`. To do without the rest, run it with `--accept`.',
    guides: ['import-minio'],
  },
  AuditLogBehind: {
    severity: 'warning',
    fields: ['node', 'records'],
    meaning:
      "A node cannot write to its audit log's file or webhook, or has lately dropped records.",
    remedy: 'Repair the receiver, or free space for the file. Records that still wait then follow.',
    guides: ['audit-log'],
  },
  WebhookBehind: {
    severity: 'warning',
    fields: ['webhook', 'events'],
    meaning: 'An event has waited for its webhook for a minute or more.',
    remedy: 'See `webhook backlog`. Repair the receiver, or run `webhook drop`.',
    guides: ['events'],
  },
  WebhookFull: {
    severity: 'error',
    fields: ['webhook', 'events'],
    meaning: "A webhook's queue is full, so events are dropped or changes are refused.",
    remedy: 'See `webhook backlog`. Repair the receiver, or run `webhook drop`.',
    guides: ['events'],
  },
  Frozen: {
    severity: 'warning',
    fields: [],
    meaning:
      'Deletion and expiry are frozen, so no space is freed. A restored or recovered store ' +
      'starts frozen.',
    remedy:
      'Run `unfreeze` when the incident is over. After that no backup brings deleted keys back.',
    guides: ['freeze', 'deleted-objects'],
  },
} as const satisfies Catalogue;
