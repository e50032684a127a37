import { isStoreError } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import type { OmClient } from '../../rpc/api/om-api.js';
import type { PolicyFlaw } from '../../rpc/api/protection-api.js';
import type { CallOptions } from '../../rpc/control/service.js';

/** Stored policies stay in force as they are, so only this tells of the rules that do not hold. */
export async function policyFindings(om: OmClient, options: CallOptions): Promise<Finding[]> {
  const { items } = await om.call('findPolicyFlaws', {}, options).catch((error) => {
    // Release 0.2.0 lacks the method, and an OM that does not reply has a finding of its own.
    if (!isStoreError(error)) throw error;
    return { items: [] };
  });
  return items.map(({ text, isServiceAccount, ...holder }) => {
    const [subject, command] = subjectOf(holder, isServiceAccount);
    const next = `Store the corrected policy with \`${command}\``;
    return finding('PolicyFlawed', holder, `In the policy ${subject}, ${text}`, next);
  });
}

function subjectOf(
  { bucket, accessKeyId, policyName }: Omit<PolicyFlaw, 'text'>,
  isServiceAccount = false,
): readonly [subject: string, command: string] {
  if (policyName !== undefined) return [JSON.stringify(policyName), 'mc admin policy create'];
  if (bucket !== undefined) return [`of the bucket ${bucket}`, 'kontiki-objectstore policy set'];
  const command = isServiceAccount
    ? 'mc admin accesskey edit'
    : 'kontiki-objectstore key create --replace';
  return [`of the access key ${accessKeyId}`, command];
}
