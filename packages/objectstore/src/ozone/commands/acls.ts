/** Ozone's ACLs are stored and returned. As by default in Ozone, nothing enforces them. */
import { StoreError } from '../../model/errors.js';
import { Status } from '../../proto/gen/om_pb.js';
import {
  OzoneObj_ObjectType as ObjectType,
  type OzoneAclInfo,
  type OzoneObj,
} from '../../proto/gen/om_types_pb.js';
import type { AclHolder } from '../../rpc/api/ozone-api.js';
import { isUpgradeNeeded } from '../../rpc/api/upgrade.js';
import { nameOf, required } from '../refusals.js';
import { aclEntryOf, aclMessage } from './acl-messages.js';
import type { Call, Commands } from './command.js';

const statuses = { InvalidName: Status.INVALID_PATH_IN_ACL_REQUEST };

function holderOf(given: OzoneObj | undefined): AclHolder {
  const { resType, path } = required(given, 'obj');
  const [, volume, bucket, key] = /^\/?([^/]+)(?:\/([^/]+)(?:\/(.+))?)?\/?$/s.exec(path) ?? [];
  if (volume && resType === ObjectType.VOLUME) return { volume };
  if (volume && bucket && resType === ObjectType.BUCKET) return { volume, bucket };
  if (volume && bucket && key) {
    return { volume, bucket, key, isPrefix: resType === ObjectType.PREFIX };
  }
  const what = `${JSON.stringify(path.slice(0, 200))} names no ${nameOf(ObjectType, resType)}`;
  throw new StoreError('InvalidName', `${what}: write /VOLUME/BUCKET/KEY, as far as it applies`);
}

async function change(
  { om }: Call,
  how: 'add' | 'remove' | 'set',
  request: { obj?: OzoneObj | undefined; acl?: OzoneAclInfo | OzoneAclInfo[] | undefined } = {},
) {
  const entries = [required(request.acl, 'acl')].flat().map(aclEntryOf);
  const { isChanged } = await om.call('changeAcl', { ...holderOf(request.obj), how, entries });
  return { response: isChanged || how === 'set' };
}

/** Adds the entries that came with a new volume or bucket. */
export async function addFirstAcl({ om }: Call, holder: AclHolder, acl: readonly OzoneAclInfo[]) {
  if (acl.length === 0) return;
  try {
    await om.call('changeAcl', { ...holder, how: 'add', entries: acl.map(aclEntryOf) });
  } catch (error) {
    // The volume or bucket exists now. Release 0.1.0 ignores these entries, and so must we.
    if (!isUpgradeNeeded(error)) throw error;
  }
}

export const aclCommands: Commands = {
  GetAcl: {
    statuses,
    async run({ getAclRequest }, { om }) {
      const { entries } = await om.call('getAcl', holderOf(getAclRequest?.obj));
      return { getAclResponse: { acls: entries.map(aclMessage) } };
    },
  },
  AddAcl: {
    statuses,
    run: async ({ addAclRequest }, call) => ({
      addAclResponse: await change(call, 'add', addAclRequest),
    }),
  },
  RemoveAcl: {
    statuses,
    run: async ({ removeAclRequest }, call) => ({
      removeAclResponse: await change(call, 'remove', removeAclRequest),
    }),
  },
  SetAcl: {
    statuses,
    run: async ({ setAclRequest }, call) => ({
      setAclResponse: await change(call, 'set', setAclRequest),
    }),
  },
};
