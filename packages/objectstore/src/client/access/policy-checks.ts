/** The checks of a new bucket policy that need the store. */
import { loopSize } from '../../common/loop-size.js';
import { unknownUsersText, usersOf } from '../../model/access/flaws.js';
import { parseNewPolicy } from '../../model/access/new-policies.js';
import { malformedPolicy } from '../../model/access/policy-errors.js';
import type { OmClient } from '../../rpc/api/om-api.js';

const USERS_PER_CALL = loopSize(100, 2);

/**
 * Like `parseNewPolicy`, and refuses a user who does not exist (S3-71b). The owner of the
 * bucket counts as one, and so do the `declared` users, whose keys are about to be created.
 */
export async function checkBucketPolicy(
  om: OmClient,
  policy: string,
  bucket: { readonly name: string; readonly owner: string },
  declared: readonly string[] = [],
): Promise<void> {
  const users = usersOf(parseNewPolicy(policy, bucket.name)).filter(
    (user) => user !== bucket.owner && !declared.includes(user),
  );
  const unknown = await findUnknownUsers(om, users);
  if (unknown.length > 0) throw malformedPolicy(unknownUsersText(unknown));
}

/** Those whom no access key has as its user. */
export async function findUnknownUsers(om: OmClient, users: readonly string[]): Promise<string[]> {
  const unknown: string[] = [];
  for (let at = 0; at < users.length; at += USERS_PER_CALL) {
    const page = users.slice(at, at + USERS_PER_CALL);
    unknown.push(...(await om.call('findUnknownUsers', { users: page })).users);
  }
  return unknown;
}
