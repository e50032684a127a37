/** Checks the arguments of the SCM's methods, which come from the network. */
import * as v from 'valibot';
import { parseAddress } from '../model/address.js';
import { MAX_DATA_PIECES, MAX_PARITY_PIECES } from '../model/redundancy.js';
import { ZONE_PATTERN } from '../model/zones.js';
import { MAX_CONTAINER_ID } from '../rpc/api/packed-replicas.js';
import type { ScmApi } from '../rpc/api/scm-api.js';
import { count, parser, redundancy, writeWish } from '../rpc/control/parse.js';
import type { ArgsOf } from '../rpc/control/service.js';
import { MAX_MAINTENANCE_MS } from './nodes/maintenance.js';
import { MAX_REPLICAS } from './state/state.js';

const between = (min: number, max: number) => v.pipe(count, v.minValue(min), v.maxValue(max));
const list = (item: v.GenericSchema, max: number) => v.pipe(v.array(item), v.maxLength(max));
const uuid = v.pipe(v.string(), v.regex(/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/));
/** Long messages are shortened: refusing them would silence the node. */
const text = v.pipe(
  v.string(),
  v.transform((value) => value.slice(0, 1024)),
);
const amount = v.pipe(v.number(), v.finite());
const containerId = between(1, MAX_CONTAINER_ID);
const flag = v.optional(v.boolean());
const byNode = v.object({ nodeId: uuid });

const address = v.pipe(
  v.string(),
  v.maxLength(300),
  v.transform((value) => {
    parseAddress(value);
    return value;
  }),
);

const disk = v.object({
  id: text,
  path: text,
  // A later release may have more states, and must not be silenced for that.
  state: v.optional(text),
  device: v.optional(text),
  isDeviceUnknown: flag,
  capacityBytes: amount,
  freeBytes: amount,
  usedBytes: amount,
  failure: v.optional(text),
  failureParts: v.optional(
    v.object({ problem: text, next: v.optional(text), ownerId: v.optional(text) }),
  ),
  isEmptying: flag,
  containersLeft: v.optional(count),
  keepsData: flag,
});

const replica = v.object({
  containerId,
  origin: v.optional(text),
  idSum: v.optional(count),
  state: v.picklist(['open', 'sealed', 'closed']),
  isCorrupt: flag,
  usedBytes: amount,
  blockCount: count,
  // A replica without a block may give Raft's index of no entry.
  commitSequenceId: v.pipe(
    amount,
    v.transform((index) => Math.max(0, index)),
  ),
  deletionSequence: count,
  logEnd: v.optional(v.object({ term: amount, index: amount })),
  diskId: v.optional(text),
  shard: v.optional(
    v.object({
      ownerId: containerId,
      firstId: containerId,
      k: between(1, MAX_DATA_PIECES),
      m: between(1, MAX_PARITY_PIECES),
    }),
  ),
  wholeBytes: v.optional(amount),
  stamp: v.optional(count),
});

/** A page has a thousand, and a schema for each would cost a tenth of a new leader's time. */
const areNames = (names: unknown): boolean =>
  Array.isArray(names) && names.every((name) => typeof name === 'string' && name.length <= 1024);

/** A failed drive brings tens of thousands at once. */
const areContainerIds = (ids: unknown): boolean =>
  Array.isArray(ids) &&
  ids.every((id) => Number.isInteger(id) && id >= 1 && id <= MAX_CONTAINER_ID);

const heartbeat = v.object({
  node: v.object({ id: uuid, address }),
  level: v.optional(count),
  raisesReplicas: flag,
  knowsShards: flag,
  zone: v.optional(v.pipe(v.string(), v.regex(ZONE_PATTERN))),
  startId: text,
  serial: v.optional(count),
  disks: list(disk, 1024),
  pipelines: list(
    v.object({
      id: uuid,
      isLeader: v.boolean(),
      failure: v.optional(text),
      laggingIds: v.optional(list(uuid, MAX_REPLICAS)),
    }),
    4096,
  ),
  replicas: v.array(replica),
  packed: v.optional(v.object({ names: v.custom(areNames), numbers: v.custom(Array.isArray) })),
  isFullReport: v.boolean(),
  page: v.optional(v.object({ reportId: count, index: count, isLast: v.boolean() })),
  removedContainerIds: v.custom(areContainerIds),
  absent: v.optional(
    list(
      v.pick(replica, ['containerId', 'origin', 'shard', 'blockCount', 'commitSequenceId']),
      4096,
    ),
  ),
  closeContainerIds: v.array(containerId),
  syncs: list(v.object({ containerId, copiedBytes: amount }), 4096),
  failedSyncs: list(v.object({ containerId, message: text }), 4096),
  bytesWritten: amount,
  bytesRead: amount,
});

const exclusions = v.object({
  containerIds: v.optional(list(count, 10_000)),
  pipelineIds: v.optional(list(text, 10_000)),
  nodeIds: v.optional(list(text, 10_000)),
});

export const PARSERS: { readonly [Name in keyof ScmApi]: (args: unknown) => ArgsOf<ScmApi, Name> } =
  {
    heartbeat: parser(heartbeat),
    reserveBlockIds: parser(v.object({ count: between(1, 2 ** 24) })),
    writableContainers: parser(v.object({ exclude: v.optional(exclusions), wish: writeWish })),
    locateContainers: parser(v.object({ containerIds: list(count, 1000) })),
    deleteBlocks: parser(
      v.object({ blocks: list(v.object({ containerId: count, localId: count }), 10_000) }),
    ),
    getStatus: parser(v.object({})),
    listContainers: parser(
      v.object({ after: v.optional(count), limit: between(1, 10_000), onlyUnhealthy: flag }),
    ),
    setReplicas: parser(v.object({ replicas: between(1, MAX_REPLICAS), ifLower: flag })),
    setRedundancy: parser(v.object({ policy: redundancy, isCheck: flag, ifUnset: flag })),
    checkStop: parser(v.object({ nodeId: v.optional(uuid) })),
    findUnknown: parser(v.object({ containerIds: list(count, 10_000) })),
    setFrozen: parser(v.object({ isFrozen: v.boolean() })),
    getFreeze: parser(v.object({})),
    listUnknown: parser(byNode),
    listDeleting: parser(v.object({ containerId, after: count })),
    adoptContainers: parser(v.object({ containerIds: list(count, 1000) })),
    takeAudits: parser(v.object({})),
    finishAudit: parser(v.object({ containerId, auditId: count, lostBlocks: count })),
    decommissionNode: parser(byNode),
    recommissionNode: parser(byNode),
    pauseNode: parser(v.object({ nodeId: uuid, durationMs: between(1000, MAX_MAINTENANCE_MS) })),
    resumeNode: parser(byNode),
    removeNode: parser(byNode),
  };
