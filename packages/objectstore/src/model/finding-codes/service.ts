/** The findings about the OM and the SCM, their members, and what they depend on. */
import type { Catalogue } from './entry.js';

export const SERVICE_FINDINGS = {
  ServiceUnavailable: {
    severity: 'error',
    fields: ['service'],
    meaning: 'The OM or the SCM does not reply.',
    remedy: 'Start a majority of its members. If they are permanently lost, run `recover`.',
  },
  NodeUnreachable: {
    severity: 'warning',
    fields: ['node', 'isRemovable'],
    meaning: 'A node does not reply to `status`.',
    remedy: 'Start it. If it is permanently lost and `isRemovable`, run `node remove`.',
  },
  NodeOutdated: {
    severity: 'warning',
    fields: ['node'],
    meaning: 'A node runs 0.1.0, which cannot check its disks and its clock.',
    remedy: 'Upgrade it.',
  },
  MemberUnhealthy: {
    severity: 'warning',
    fields: ['node', 'service', 'health'],
    meaning: 'A member of the OM or the SCM is behind, has failed, or is cut off from its leader.',
    remedy: 'Wait if it has just started. Otherwise read its log, and check its ports and disk.',
  },
  OtherStoreAtAddress: {
    severity: 'error',
    fields: ['node'],
    meaning: 'A member was started without its directory, or on a copy from before the store grew.',
    remedy: 'Mount its directory, or follow the message with which it has stopped.',
  },
  AddressClaimed: {
    severity: 'error',
    fields: ['node', 'peer'],
    meaning: 'Another store, which has no leader, has a member at the address of this single node.',
    remedy: 'If this node is that member, stop it and mount its directory. If not, stop the other.',
  },
  TooFewVoters: {
    severity: 'warning',
    fields: ['services', 'voters'],
    meaning: 'In a store of several nodes, the OM or the SCM would stop with the loss of one.',
    remedy: 'Join nodes with the roles om and scm until three of them run.',
  },
  PortsUnreachable: {
    severity: 'warning',
    fields: ['node', 'peer', 'ports'],
    meaning:
      'A node cannot reach ports of another, which it needs at the latest when a leader fails.',
    remedy: "Check the firewall, and the other node's `--bind`.",
  },
  ClockOff: {
    severity: 'warning',
    fields: ['node', 'offsetMs'],
    meaning: "The clock of a node differs from the OM's time by more than the tolerance.",
    remedy: 'Correct the clock that is wrong.',
  },
  ClocksDisagree: {
    severity: 'warning',
    fields: [],
    meaning: "No majority of the OM's members agrees on the time, so lifecycle rules are paused.",
    remedy: 'Correct the clocks, and start the members that are down.',
  },
  ClockJumped: {
    severity: 'warning',
    fields: ['offsetMs'],
    meaning: "The clock of the OM's only voter has jumped, so lifecycle rules are paused.",
    remedy: 'Correct the clock. If it is right, run `accept-clock`.',
  },
  DirectoryUnreadable: {
    severity: 'error',
    fields: ['node', 'path'],
    meaning: 'A node cannot read its `--dir`.',
    remedy: 'Mount or repair it, and restart the node.',
  },
  DirectoryNearlyFull: {
    severity: 'warning',
    fields: ['node', 'path', 'availableBytes'],
    meaning: "The file system of a node's `--dir` has little space left.",
    remedy: 'Free space there: the node stops when it is full.',
  },
  DirectoryFull: {
    severity: 'error',
    fields: ['node', 'path', 'availableBytes'],
    meaning: "The file system of a node's `--dir` has less than 8 MiB left.",
    remedy: 'Free space there at once: the node stops when it is full.',
  },
  DirectoryUnused: {
    severity: 'warning',
    fields: ['node', 'path'],
    meaning: 'A node cannot use its `--dir`, and runs from the copies on its disks.',
    remedy: 'Repair or replace that drive. The directory is filled again by itself.',
  },
  MetadataCopiesLacking: {
    severity: 'warning',
    fields: ['node', 'available', 'needed'],
    meaning: "A node's metadata survives the loss of fewer drives than its policy does.",
    remedy: 'Wait while a copy is made. If none is, repair or replace the drive that has failed.',
  },
  MetadataSetAside: {
    severity: 'warning',
    fields: ['node', 'path'],
    meaning: 'A drive had metadata that may have changes which the current copies lack.',
    remedy: 'If no bucket or key is missing, move that folder out of the store.',
  },
  NodeBusy: {
    severity: 'warning',
    fields: ['node'],
    meaning: 'A node could not examine its drives in time.',
    remedy: 'Repeat the command. A drive that hangs is named within seconds.',
  },
  FormerMetadata: {
    severity: 'warning',
    fields: ['node', 'path'],
    meaning: 'A node keeps the metadata that it had before it joined the OM or the SCM again.',
    remedy: 'If no bucket or key is missing, move that folder out of the store.',
  },
  LaterMetadata: {
    severity: 'error',
    fields: ['node', 'path'],
    meaning: 'A node has later metadata than the cluster was restored from.',
    remedy: 'Restore from the later backup, or move that folder out of the store.',
  },
  MasterKeyUnused: {
    severity: 'warning',
    fields: ['node', 'masterKeyIds'],
    meaning: 'The store does not use the first master key of a node yet.',
    remedy: 'Start every member of the OM with the same first key.',
  },
  MasterKeyMissing: {
    severity: 'error',
    fields: ['node', 'masterKeyIds'],
    meaning: "A member of the OM lacks the store's master key.",
    remedy: 'Restart it with that key. If the key is lost, give every member a new one.',
  },
  FormerMasterKeyMissing: {
    severity: 'warning',
    fields: ['node', 'masterKeyIds'],
    meaning: 'A member of the OM lacks a former master key, and looks for what still needs it.',
    remedy: 'Wait until that is done.',
  },
  FormerMasterKeyNeeded: {
    severity: 'error',
    fields: ['node', 'masterKeyIds', 'objects'],
    meaning: 'Objects or secrets cannot be read, because they need a former master key.',
    remedy: 'Give every member of the OM that key too. If it is lost, replace or delete them.',
  },
  WebhookBehind: {
    severity: 'warning',
    fields: ['webhook', 'events'],
    meaning: 'An event has waited for its webhook for a minute or more.',
    remedy: 'See `webhook backlog`. Repair the receiver, or run `webhook drop`.',
  },
  WebhookFull: {
    severity: 'error',
    fields: ['webhook', 'events'],
    meaning: "A webhook's queue is full, so events are dropped or changes are refused.",
    remedy: 'See `webhook backlog`. Repair the receiver, or run `webhook drop`.',
  },
  Frozen: {
    severity: 'warning',
    fields: [],
    meaning: 'Deletion and expiry are frozen, so no space is freed.',
    remedy: 'Run `unfreeze` when the incident is over.',
  },
} as const satisfies Catalogue;
