/** Translates between Ozone's EC replication and redundancy policies. */
import { codeOf, isRedundancy, policyOf, type Redundancy } from '../model/redundancy.js';
import { type ECReplicationConfig, ReplicationType } from '../proto/gen/hdds_pb.js';
import { nameOf, required, unsupported } from './refusals.js';

export interface AskedReplication {
  readonly type: ReplicationType;
  readonly ecReplicationConfig?: ECReplicationConfig | undefined;
}

/** Ozone's library sends a bucket's default back with new keys, and refuses other codes itself. */
const KNOWN_TO_OZONE: readonly unknown[] = ['rs-3-2', 'rs-6-3', 'rs-10-4'];
const CELL_BYTES = 1024 * 1024;

/**
 * Undefined for RATIS, whatever its factor: `ofs://` asks for THREE by default, also of a single
 * node, and of a bucket whose code it was not told.
 */
export function policyAskedFor({
  type,
  ecReplicationConfig,
}: AskedReplication): Redundancy | undefined {
  if (type === ReplicationType.RATIS || type === ReplicationType.NONE) return undefined;
  if (type !== ReplicationType.EC) {
    throw unsupported(`the replication type ${nameOf(ReplicationType, type)}`, 'use RATIS or EC');
  }
  const { codec, data, parity } = required(ecReplicationConfig, 'ecReplicationConfig');
  if (codec.toLowerCase() !== 'rs')
    throw unsupported(`the codec ${codec.slice(0, 20).toLowerCase()}`, 'use rs');
  const policy = `rs-${data}-${parity}`;
  if (isRedundancy(policy)) return policy;
  throw unsupported(`the code ${policy}`, 'use 2 to 16 data and 1 to 4 parity pieces');
}

export function defaultReplicationOf(policy: Redundancy | undefined) {
  const code = KNOWN_TO_OZONE.includes(policy) ? codeOf(policy) : undefined;
  if (code === undefined) return {};
  const ecReplicationConfig = {
    data: code.k,
    parity: code.m,
    codec: 'rs',
    ecChunkSize: CELL_BYTES,
  };
  return { defaultReplicationConfig: { type: ReplicationType.EC, ecReplicationConfig } };
}

/**
 * A client is told that its key is RATIS, and asks for further blocks as such, possibly of another
 * node. So the id of its open key, which it always sends back, has the policy above the 53 bits of
 * the OM's id: three bits for `m`, and then `k`. `replicas` is 0 and 1.
 */
const ID_BITS = 53;

export function clientIdOf(openId: number, policy: Redundancy | undefined): bigint {
  const { k, m } = codeOf(policy) ?? { k: 0, m: policy === undefined ? 0 : 1 };
  return (BigInt(k * 8 + m) << BigInt(ID_BITS)) | BigInt(openId);
}

export const openIdOf = (clientId: bigint): number => Number(BigInt.asUintN(ID_BITS, clientId));

export function policyOfClientId(clientId: bigint): Redundancy | undefined {
  const bits = Number(clientId >> BigInt(ID_BITS));
  if (bits === 0) return undefined;
  return policyOf(bits < 8 ? undefined : { k: bits >> 3, m: bits & 7 });
}
