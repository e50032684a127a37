/** The findings about one datanode or one of its disks. */
import type { Catalogue } from './entry.js';

export const NODE_FINDINGS = {
  NodeSilent: {
    severity: 'warning',
    fields: ['node', 'isRemovable'],
    meaning:
      'A datanode sends no heartbeats to the SCM. By default its pipelines are replaced after ' +
      '30 seconds, and after 5 minutes its data is copied to other nodes, if there are any.',
    remedy:
      'Start it. If it already runs, it may be waiting for drives or space: read its log. ' +
      'If it is permanently lost, wait until `status` offers `node remove` ' +
      '(`isRemovable`), run that, and join a new node. If it is not offered, `fsck` names the ' +
      'keys that a removal would give up.',
    guides: ['lost-node'],
  },
  NodeNotReported: {
    severity: 'warning',
    fields: ['node'],
    meaning: 'A datanode has not sent the SCM the list of its containers yet.',
    remedy: 'Wait a few seconds.',
    guides: ['monitoring'],
  },
  NodeInMaintenance: {
    severity: 'warning',
    fields: ['node', 'untilMs'],
    meaning: 'A datanode is in maintenance, so its replicas are not replaced while it is down.',
    remedy: 'Run `node resume` when the work is done.',
    guides: ['maintenance'],
  },
  NodeDecommissioning: {
    severity: 'warning',
    fields: ['node', 'containers'],
    meaning: 'The containers of a datanode are being copied to other nodes.',
    remedy:
      'Keep it running until `status` shows it as decommissioned. `node recommission` puts it ' +
      'back into service.',
    guides: ['growing'],
  },
  NodeDecommissioned: {
    severity: 'warning',
    fields: ['node'],
    meaning: 'A datanode is decommissioned, and no container depends on it.',
    remedy: 'Run `node remove`, and stop it.',
    guides: ['growing'],
  },
  NodeFull: {
    severity: 'warning',
    fields: ['node'],
    meaning: 'A datanode has no space for new containers.',
    remedy: 'Free or add disk space, or inodes if `df -i` shows few.',
    guides: ['growing'],
  },
  CopyFailed: {
    severity: 'warning',
    fields: ['node', 'containerId'],
    meaning: 'A datanode has failed more than once to copy a container.',
    remedy: 'Check its disks, their free space and its network. The copy is retried.',
    guides: ['failed-disk'],
  },
  ScmOutdated: {
    severity: 'error',
    fields: ['node'],
    meaning: 'A datanode ignores the SCM, whose term has gone back.',
    remedy: 'If the SCM was restored on purpose, restart the datanode.',
    guides: ['lost-metadata'],
  },
  DiskFailed: {
    severity: 'error',
    fields: ['node', 'path', 'state'],
    meaning:
      'A datanode cannot use one of its disks, which is `hung`, `failing` or `absent`. It goes ' +
      'on without the disk, and keeps what it knows about it. A disk that recovers is used ' +
      'again without a restart.',
    remedy:
      'Reconnect or mount it, or swap it for an empty drive with that directory. Keep the ' +
      'former drive until `status` finds no problem.',
    guides: ['failed-disk'],
  },
  DiskReadOnly: {
    severity: 'error',
    fields: ['node', 'path'],
    meaning:
      'A disk refuses writes. It serves reads, and new data goes to the other disks, with a ' +
      'narrower code if they are too few.',
    remedy:
      'Check its file system, and mount it writable. `status` says whether the drive can be ' +
      'swapped, or must be emptied first. If `status` shows EACCES or EPERM, reads may fail ' +
      "too: give the node's user all files of the disk instead, as with `chown -R`.",
    guides: ['failed-disk'],
  },
  DiskFull: {
    severity: 'warning',
    fields: ['node', 'path'],
    meaning: 'One disk of a node has no space for new data, and others have.',
    remedy: 'Free space or inodes on its file system, or add a disk.',
    guides: ['growing'],
  },
  DiskSlow: {
    severity: 'warning',
    fields: ['node', 'path'],
    meaning: 'A disk takes seconds for an operation, and is used last.',
    remedy: 'If this lasts, check the health, the cable and the load of that drive.',
    guides: ['failed-disk'],
  },
  DiskRebuilding: {
    severity: 'warning',
    fields: ['node', 'path', 'containers', 'bytes'],
    meaning: 'A disk was replaced, and the containers of the former one are being rebuilt.',
    remedy: 'Wait, and keep the former drive until this ends.',
    guides: ['failed-disk'],
  },
  DiskEmptying: {
    severity: 'warning',
    fields: ['node', 'path', 'containers', 'isFrozen'],
    meaning: 'The containers of a disk are being moved to other disks.',
    remedy: 'Wait. If the number stays, free or add disk space, or run `unfreeze`.',
    guides: ['failed-disk'],
  },
  DiskEmptyingHasOrphans: {
    severity: 'warning',
    fields: ['node', 'path'],
    meaning:
      'A disk that is being emptied has orphans, which are not moved and may be a last copy.',
    remedy: 'Leave the disk in until the orphans are dealt with.',
    guides: ['clean-up'],
  },
  DiskEmptied: {
    severity: 'warning',
    fields: ['node', 'path'],
    meaning: 'A disk has been emptied.',
    remedy: 'Restart the node without that `--disk`, and take the disk out.',
    guides: ['failed-disk'],
  },
  DiskMoveFailed: {
    severity: 'warning',
    fields: ['node', 'containerId'],
    meaning: 'A container cannot be moved off a disk that is being emptied.',
    remedy:
      'The move is retried. A file with a bad sector is rebuilt first, which needs its ' +
      'disk mounted writable. For any other error, check both disks.',
    guides: ['failed-disk'],
  },
  ContainersAbsent: {
    severity: 'error',
    fields: ['node', 'path', 'containers', 'diskState', 'bytes'],
    meaning:
      'The disk or the folders of some containers are gone, and their datanode waits for them.',
    remedy:
      'Bring the disk back. If it is permanently lost, run `disk write-off NODE PATH`, and ' +
      'leave out its `--disk` unless a new disk is at that path.',
    guides: ['failed-disk'],
  },
  ContainersUnverified: {
    severity: 'warning',
    fields: ['node', 'containers'],
    meaning:
      'A datanode is verifying containers, because a disk was away or restored from an older ' +
      'copy.',
    remedy: 'Wait until that is done.',
    guides: ['failed-disk'],
  },
  ScrubLate: {
    severity: 'warning',
    fields: ['node'],
    meaning:
      'A datanode has blocks that were not verified for four times `datanode.scrubIntervalMs`, ' +
      'and for at least a day. It was switched off, or its drives are too busy.',
    remedy: 'Wait while it catches up. If this stays, give the drives idle time.',
    guides: ['monitoring'],
  },
  TaskStalled: {
    severity: 'warning',
    fields: ['node'],
    meaning: 'Background work of a node has made no progress for an hour.',
    remedy: 'Read the log of that node, check its drives, and restart it.',
    guides: ['monitoring'],
  },
  FilesUnchecked: {
    severity: 'warning',
    fields: ['node'],
    meaning: 'A datanode has not checked yet that the files of its blocks exist.',
    remedy: 'Wait, or read its log if this lasts.',
    guides: ['monitoring'],
  },
  FilesLost: {
    severity: 'warning',
    fields: ['node', 'containers'],
    meaning: 'Files of blocks have vanished from the disks of a datanode.',
    remedy: 'Find out what removed them. They are copied back if another node has them.',
    guides: ['failed-disk'],
  },
  FormerFolders: {
    severity: 'warning',
    fields: ['node', 'containers'],
    meaning: 'A datanode keeps the former folders of containers that it has copied again.',
    remedy: 'Wait: each is removed when its copy has been verified.',
    guides: ['clean-up'],
  },
  Orphans: {
    severity: 'warning',
    fields: ['node', 'path', 'paths'],
    meaning:
      'The disks of a datanode have files or folders that its block index does not name. The ' +
      'node keeps them. That happens when `--dir` or a disk was restored from a copy without ' +
      'the other.',
    remedy:
      'If its `--dir` is an older copy, put the current one back, and the files return to their ' +
      'containers. Otherwise run `fsck --repair`.',
    guides: ['clean-up'],
  },
  BackupFailed: {
    severity: 'warning',
    fields: ['node', 'backup'],
    meaning: 'A datanode could not store the last backup on its disks.',
    remedy: 'Free space on its disks or repair them, and run `backup`.',
    guides: ['backups'],
  },
} as const satisfies Catalogue;
