import { isStoreError } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import type { OmClient } from '../../rpc/api/om-api.js';
import type { CallOptions } from '../../rpc/control/service.js';

/** Stored policies stay in force as they are, so only this tells of the rules that do not hold. */
export async function policyFindings(om: OmClient, options: CallOptions): Promise<Finding[]> {
  const { items } = await om.call('findPolicyFlaws', {}, options).catch((error) => {
    // Release 0.2.0 lacks the method, and an OM that does not reply has a finding of its own.
    if (!isStoreError(error)) throw error;
    return { items: [] };
  });
  return items.map(({ text, ...holder }) => {
    const { bucket, accessKeyId } = holder;
    const whose = bucket === undefined ? `the access key ${accessKeyId}` : `the bucket ${bucket}`;
    const command = bucket === undefined ? 'key create --replace' : 'policy set';
    const next = `Store the corrected policy with \`kontiki-objectstore ${command}\``;
    return finding('PolicyFlawed', holder, `In the policy of ${whose}, ${text}`, next);
  });
}
