/** The findings about one datanode or one of its disks. */
import type { Catalogue } from './entry.js';

export const NODE_FINDINGS = {
  NodeSilent: {
    severity: 'warning',
    fields: ['node', 'isRemovable'],
    meaning: 'A datanode sends no heartbeats to the SCM.',
    remedy: 'Start it. If it is permanently lost and `isRemovable`, run `node remove`.',
  },
  NodeNotReported: {
    severity: 'warning',
    fields: ['node'],
    meaning: 'A datanode has not sent the SCM the list of its containers yet.',
    remedy: 'Wait a few seconds.',
  },
  NodeInMaintenance: {
    severity: 'warning',
    fields: ['node', 'untilMs'],
    meaning: 'A datanode is in maintenance, so its replicas are not replaced while it is down.',
    remedy: 'Run `node resume` when the work is done.',
  },
  NodeDecommissioning: {
    severity: 'warning',
    fields: ['node', 'containers'],
    meaning: 'The containers of a datanode are being copied to other nodes.',
    remedy: 'Keep it running.',
  },
  NodeDecommissioned: {
    severity: 'warning',
    fields: ['node'],
    meaning: 'A datanode is decommissioned, and no container depends on it.',
    remedy: 'Run `node remove`, and stop it.',
  },
  NodeFull: {
    severity: 'warning',
    fields: ['node'],
    meaning: 'A datanode has no space for new containers.',
    remedy: 'Free or add disk space.',
  },
  CopyFailed: {
    severity: 'warning',
    fields: ['node', 'containerId'],
    meaning: 'A datanode has failed more than once to copy a container.',
    remedy: 'Check its disks and its network. The copy is retried.',
  },
  ScmOutdated: {
    severity: 'error',
    fields: ['node'],
    meaning: 'A datanode ignores the SCM, whose term has gone back.',
    remedy: 'If the SCM was restored on purpose, restart the datanode.',
  },
  DiskFailed: {
    severity: 'error',
    fields: ['node', 'path', 'state'],
    meaning: 'A datanode cannot use one of its disks, which is `hung`, `failing` or `absent`.',
    remedy: 'Follow `next`, which depends on the cause.',
  },
  DiskReadOnly: {
    severity: 'error',
    fields: ['node', 'path'],
    meaning: 'A disk refuses writes. It serves reads, and gets no new data.',
    remedy: 'Check its file system and mount it writable. `next` says how it can be replaced.',
  },
  DiskFull: {
    severity: 'warning',
    fields: ['node', 'path'],
    meaning: 'One disk of a node has no space for new data, and others have.',
    remedy: 'Free space on its file system, or add a disk.',
  },
  DiskSlow: {
    severity: 'warning',
    fields: ['node', 'path'],
    meaning: 'A disk takes seconds for an operation, and is used last.',
    remedy: 'If this lasts, check the health, the cable and the load of that drive.',
  },
  DiskRebuilding: {
    severity: 'warning',
    fields: ['node', 'path', 'containers', 'bytes'],
    meaning: 'A disk was replaced, and the containers of the former one are being rebuilt.',
    remedy: 'Wait, and keep the former drive until this ends.',
  },
  DiskEmptying: {
    severity: 'warning',
    fields: ['node', 'path', 'containers', 'isFrozen'],
    meaning: 'The containers of a disk are being moved to other disks.',
    remedy: 'Wait. If the number stays, free or add disk space, or run `unfreeze`.',
  },
  DiskEmptyingHasOrphans: {
    severity: 'warning',
    fields: ['node', 'path'],
    meaning:
      'A disk that is being emptied has orphans, which are not moved and may be a last copy.',
    remedy: 'Leave the disk in until the orphans are dealt with.',
  },
  DiskEmptied: {
    severity: 'warning',
    fields: ['node', 'path'],
    meaning: 'A disk has been emptied.',
    remedy: 'Restart the node without that `--disk`, and take the disk out.',
  },
  DiskMoveFailed: {
    severity: 'warning',
    fields: ['node', 'containerId'],
    meaning: 'A container cannot be moved off a disk that is being emptied.',
    remedy: 'Check both disks. The move is retried.',
  },
  ContainersAbsent: {
    severity: 'error',
    fields: ['node', 'path', 'containers', 'diskState', 'bytes'],
    meaning:
      'The disk or the folders of some containers are gone, and their datanode waits for them.',
    remedy: 'Bring the disk back. If it is permanently lost, run `disk write-off`.',
  },
  ContainersUnverified: {
    severity: 'warning',
    fields: ['node', 'containers'],
    meaning:
      'A datanode is verifying containers, because a disk was away or restored from an older ' +
      'copy.',
    remedy: 'Wait until that is done.',
  },
  FilesUnchecked: {
    severity: 'warning',
    fields: ['node'],
    meaning: 'A datanode has not checked yet that the files of its blocks exist.',
    remedy: 'Wait, or read its log if this lasts.',
  },
  FilesLost: {
    severity: 'warning',
    fields: ['node', 'containers'],
    meaning: 'Files of blocks have vanished from the disks of a datanode.',
    remedy: 'Find out what removed them. They are copied back if another node has them.',
  },
  FormerFolders: {
    severity: 'warning',
    fields: ['node', 'containers'],
    meaning: 'A datanode keeps the former folders of containers that it has copied again.',
    remedy: 'Wait: each is removed when its copy has been verified.',
  },
  Orphans: {
    severity: 'warning',
    fields: ['node', 'path', 'paths'],
    meaning: 'The disks of a datanode have files or folders that its block index does not name.',
    remedy:
      'If its `--dir` is an older copy, put the current one back. Otherwise run `fsck --repair`.',
  },
  BackupFailed: {
    severity: 'warning',
    fields: ['node', 'backup'],
    meaning: 'A datanode could not store the last backup on its disks.',
    remedy: 'Free space on its disks or repair them, and run `backup`.',
  },
} as const satisfies Catalogue;
