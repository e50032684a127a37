/** Settings that can change while a server runs (spec: config 11). */
export const RECONFIGURABLE_KEYS = [
  'raft.server.snapshot.auto.trigger.enabled',
  'raft.server.snapshot.auto.trigger.threshold',
  'kontiki.server.snapshot.auto.trigger.byte-threshold',
  'raft.server.snapshot.creation.gap',
  'raft.server.snapshot.retention.file.num',
  'raft.server.snapshot.trigger-when-stop.enabled',
  'raft.server.snapshot.trigger-when-remove.enabled',
  'raft.server.log.purge.upto.snapshot.index',
  'raft.server.rpc.slowness.timeout',
  'raft.server.notification.no-leader.timeout',
  'raft.server.staging.timeout',
  'raft.server.staging.catchup.gap',
  'raft.server.write.follower.gap.ratio.max',
  'raft.server.write.element-limit',
  'raft.server.write.byte-limit',
  'raft.server.read.timeout',
  'kontiki.server.close.timeout',
  'kontiki.access.peers',
  'kontiki.access.clients',
  'kontiki.access.administrators',
] as const;

export type ReconfigurableKey = (typeof RECONFIGURABLE_KEYS)[number];
