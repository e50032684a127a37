/** Converts between stored ACL entries and Ozone's. */
import { StoreError } from '../../model/errors.js';
import type { AclEntry } from '../../model/namespace.js';
import {
  type OzoneAclInfo,
  OzoneAclInfo_OzoneAclScope as Scope,
  OzoneAclInfo_OzoneAclType as Type,
} from '../../proto/gen/om_types_pb.js';

const TYPES = {
  user: Type.USER,
  group: Type.GROUP,
  world: Type.WORLD,
  anonymous: Type.ANONYMOUS,
  ip: Type.CLIENT_IP,
} as const satisfies Record<AclEntry['type'], Type>;

/** On the wire, the rights are a little-endian bit set without trailing zero bytes. */
export function aclMessage({ type, name, rights, isDefault }: AclEntry) {
  const bytes = [rights & 0xff, rights >> 8];
  while (bytes.at(-1) === 0) bytes.pop();
  const aclScope = isDefault ? Scope.DEFAULT : Scope.ACCESS;
  return { type: TYPES[type], name, rights: Uint8Array.from(bytes), aclScope };
}

export function aclEntryOf({ type: given, name, rights, aclScope }: OzoneAclInfo): AclEntry {
  const type = (Object.keys(TYPES) as AclEntry['type'][]).find((one) => TYPES[one] === given);
  const [low = 0, high = 0] = rights;
  if (type === undefined || rights.subarray(2).some((byte) => byte !== 0)) {
    const message = "an ACL entry has an unknown type or unknown rights: use Ozone's client";
    throw new StoreError('InvalidArgument', message);
  }
  const scope = aclScope === Scope.DEFAULT && ({ isDefault: true } as const);
  return { type, name, rights: low | (high << 8), ...scope };
}
