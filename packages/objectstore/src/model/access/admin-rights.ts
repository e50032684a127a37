/** Who may use MinIO's admin API and its metrics (S3-90). */
import type { AdminAction } from './admin-actions.js';
import type { RequestValues } from './condition-keys.js';
import { type Decision, decideByValues } from './decide.js';
import { parseMinioPolicy } from './minio-policy.js';
import { attachedName, LIMIT_NAME, type Principal } from './principal.js';

export interface AdminRequest {
  readonly principal: Principal;
  readonly action: AdminAction;
  readonly values?: RequestValues | undefined;
  /** It needs no `Allow`, as when a user asks about itself. */
  readonly isOnlyDeniable?: boolean | undefined;
}

/** The console shows as much to every administrator's key, whatever its limits are. */
const MONITORING: readonly AdminAction[] = ['ServerInfo', 'Prometheus'];

const denied = (reason: string): Decision => ({ isAllowed: false, reason });

export function decideAdmin(request: AdminRequest): Decision {
  const { principal, action } = request;
  const { suspension, sessionPolicy, isReadOnly, buckets } = principal;
  if (suspension !== undefined) return denied(suspension);
  if (sessionPolicy !== undefined)
    return denied(`A session's policy cannot allow admin:${action}.`);
  if (principal.ownPolicy !== undefined)
    return denied(`The access key's policy cannot allow admin:${action}.`);
  if ((isReadOnly || buckets !== undefined) && !MONITORING.includes(action)) {
    return denied('This access key is limited to reading or to some buckets. Use another.');
  }
  return decideByValues(principal, request.values, (values) => decideByPolicies(request, values));
}

function decideByPolicies(request: AdminRequest, values: RequestValues): Decision {
  const { principal, action, isOnlyDeniable } = request;
  const { attached = [], limitPolicy, isAdmin, policy } = principal;
  const find = (sources: readonly (readonly [string, string])[], isDeny: boolean) => {
    for (const [name, text] of sources) {
      const found = parseMinioPolicy(text).admin.find(
        (one) =>
          one.isDeny === isDeny &&
          one.actions.has(action) &&
          one.conditions.every((condition) => condition.holds(values, isDeny)),
      );
      if (found) return `The statement ${found.name} of ${name}`;
    }
    return undefined;
  };
  const granting = attached.map(({ name, text }) => [attachedName(name), text] as const);
  const limiting = limitPolicy === undefined ? [] : [[LIMIT_NAME, limitPolicy] as const];
  const denial = find([...granting, ...limiting], true);
  if (denial !== undefined) return denied(`${denial} denies admin:${action}.`);
  if (isOnlyDeniable) return { isAllowed: true, reason: 'No policy denies it.' };
  if (limiting.length > 0 && find(limiting, false) === undefined) {
    return denied(`The service account's policy does not allow admin:${action}.`);
  }
  const grant = find(granting, false);
  if (grant !== undefined) return { isAllowed: true, reason: `${grant} allows it.` };
  if (isAdmin && policy === undefined) {
    return { isAllowed: true, reason: "The access key is an administrator's." };
  }
  return denied(`No attached policy allows admin:${action}. Use an administrator's key.`);
}
