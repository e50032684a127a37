/** Whoever may manage other users' secrets must not become an administrator by that (S3-93). */
import {
  ADMIN_ACTIONS,
  type AdminAction,
  type AdminStatement,
} from '../../model/access/admin-actions.js';
import { parseMinioPolicy } from '../../model/access/minio-policy.js';
import { isUnlimited } from '../../model/access/rights.js';
import type { AccessKey } from '../../model/namespace.js';
import { S3Error } from '../errors.js';
import type { AdminCall } from './admin-call.js';

const CHANGES = ADMIN_ACTIONS.filter((name) => !/^(Get|List|ServerInfo|Prometheus)/.test(name));

/** The changes that a user's policies allow at best: once it is enabled, and conditions hold. */
async function changesAllowedTo(
  { om }: AdminCall,
  user: Partial<AccessKey>,
): Promise<AdminAction[]> {
  const names = [...(user.policyNames ?? [])];
  for (const name of user.groups ?? []) {
    names.push(...((await om.call('getGroup', { name })).policyNames ?? []));
  }
  const statements: AdminStatement[] = [];
  for (const name of new Set(names)) {
    statements.push(...parseMinioPolicy((await om.call('getPolicy', { name })).text).admin);
  }
  return CHANGES.filter((action) => {
    const own = statements.filter(({ actions }) => actions.has(action));
    const isDenied = own.some(({ isDeny, conditions }) => isDeny && conditions.length === 0);
    return !isDenied && own.some(({ isDeny }) => !isDeny);
  });
}

/** Throws unless the caller may get a secret that has this user's rights. */
export async function protectAdministrator(
  call: AdminCall,
  user: Partial<AccessKey> | undefined,
): Promise<void> {
  const { key } = call;
  if (user === undefined || (key.isAdmin && isUnlimited(key))) return;
  if (user.isAdmin) {
    const message = "Only an administrator's key without limits may do that for an administrator.";
    throw new S3Error('AccessDenied', message);
  }
  if (user.id === key.id) return;
  const gained = (await changesAllowedTo(call, user)).find((one) => !call.decide(one).isAllowed);
  if (gained === undefined) return;
  const what = `That user has admin:${gained}, which this access key lacks`;
  throw new S3Error('AccessDenied', `${what}. Use an administrator's key.`);
}
