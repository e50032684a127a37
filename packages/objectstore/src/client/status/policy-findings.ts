import { isLoopback } from '../../model/address.js';
import { isStoreError } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import type { PolicyFlaw } from '../../rpc/api/protection-api.js';
import type { CallOptions } from '../../rpc/control/service.js';
import type { ProviderStatus } from '../../rpc/om/sign-ins.js';
import type { ClusterClient } from '../cluster-client.js';

/** Stored policies stay in force as they are, so only this tells of the rules that do not hold. */
export async function policyFindings(
  om: ClusterClient['om'],
  options: CallOptions,
): Promise<Finding[]> {
  const found = await om.call('findPolicyFlaws', {}, options).catch(unlessRefused);
  const providers = found?.hasProviders
    ? await om.call('listProviders', {}, options).catch(unlessRefused)
    : undefined;
  return [
    ...(found?.items ?? []).map(flawFinding),
    ...(found?.unboundKeys ?? []).map(({ id, user }) => {
      const what = `The access key ${id} can do more than its user ${user}, and outlasts it`;
      const next =
        'Give that user a new key with `kontiki-objectstore key create`, and revoke this one';
      return finding('KeyExceedsUser', { accessKeyId: id }, what, next);
    }),
    ...(providers?.items ?? []).flatMap(providerFindings),
  ];
}

/** Release 0.2.0 lacks the methods, and an OM that does not reply has a finding of its own. */
function unlessRefused(error: unknown): undefined {
  if (!isStoreError(error)) throw error;
}

function providerFindings(status: ProviderStatus): Finding[] {
  const { name: provider, problem, policies, configUrl } = status;
  const findings: Finding[] = problem
    ? [finding('ProviderUnusable', { provider }, problem.what, problem.next)]
    : [];
  if (policies && !status.require) {
    const what = `Everyone with a token of the provider ${provider} gets ${policies.join(', ')}`;
    findings.push(
      finding(
        'ProviderUnsafe',
        { provider },
        what,
        'Declare it in a file under the same name, and say with `require` who may sign in',
      ),
    );
  }
  if (
    configUrl?.startsWith('http:') &&
    !isLoopback(new URL(configUrl).hostname.replace(/[[\]]/g, ''))
  ) {
    const what = `The provider ${provider} is reached without TLS, so its keys can be forged`;
    findings.push(finding('ProviderUnsafe', { provider }, what, 'Give it an https: address'));
  }
  return findings;
}

function flawFinding({ text, isServiceAccount, ...holder }: PolicyFlaw): Finding {
  const [subject, command] = subjectOf(holder, isServiceAccount);
  const next = `Store the corrected policy with \`${command}\``;
  return finding('PolicyFlawed', holder, `In the policy ${subject}, ${text}`, next);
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
