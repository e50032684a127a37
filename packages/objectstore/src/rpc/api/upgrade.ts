/** The refusal of what a cluster can do only when its upgrade is finished. */
import { isStoreError, StoreError } from '../../model/errors.js';

/** `what` names a method or a feature. */
export function upgradeNeeded(service: string, what: string, cause?: unknown): StoreError {
  const why = `${what} needs the current release on all members of the ${service.toUpperCase()}`;
  const next = 'Upgrade the nodes that `kontiki-objectstore status` names';
  const details = { needsUpgrade: true };
  return new StoreError('NotSupported', `${why}. ${next}`, { details, cause });
}

export function isUpgradeNeeded(error: unknown): boolean {
  return isStoreError(error, 'NotSupported') && error.details['needsUpgrade'] === true;
}

/** Whether a member does not know a method. Earlier releases say so only in their message. */
export function isUnknownMethod(error: unknown): boolean {
  if (!isStoreError(error, 'NotSupported')) return false;
  if (error.details['isUnknownMethod'] === true) return true;
  return /^the \w+ service has no method /.test(error.message);
}
