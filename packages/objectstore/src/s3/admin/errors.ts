/** The refusals of the admin API. Clients and scripts test their codes and first sentences. */
import { KontikiError } from 'kontiki';
import type { IdentityConflict } from '../../model/access/identities.js';
import { isStoreError } from '../../model/errors.js';
import type { Reply } from '../http/reply.js';

const PROBLEMS = {
  InvalidArgument: [400, 'XMinioAdminInvalidArgument', 'Invalid arguments specified'],
  BadJson: [400, 'XMinioAdminConfigBadJSON', 'The body is of incorrect format'],
  InvalidAccessKey: [400, 'XMinioAdminInvalidAccessKey', 'The access key is invalid'],
  InvalidSecretKey: [400, 'XMinioAdminInvalidSecretKey', 'The secret key is invalid'],
  NoAccessKey: [400, 'XMinioAdminNoAccessKey', 'No access key was provided'],
  NoSecretKey: [400, 'XMinioAdminNoSecretKey', 'No secret key was provided'],
  MalformedPolicy: [400, 'XMinioMalformedIAMPolicy', 'The policy is malformed'],
  PolicyInUse: [400, 'XMinioIAMPolicyInUse', 'The policy cannot be removed, as it is in use'],
  GroupNotEmpty: [400, 'XMinioAdminGroupNotEmpty', 'The specified group is not empty'],
  AlreadyApplied: [
    400,
    'XMinioAdminPolicyChangeAlreadyApplied',
    'The specified policy change is already in effect',
  ],
  AccountNotAllowed: [
    400,
    'XMinioIAMServiceAccountNotAllowed',
    'Specified service account action is not allowed',
  ],
  NotAUser: [403, 'XMinioIAMActionNotAllowed', 'Specified IAM action is not allowed'],
  ReservedKey: [403, 'XMinioInvalidIAMCredentials', 'This access key cannot be used'],
  NoSuchUser: [404, 'XMinioAdminNoSuchUser', 'The specified user does not exist'],
  NoSuchGroup: [404, 'XMinioAdminNoSuchGroup', 'The specified group does not exist'],
  NoSuchPolicy: [404, 'XMinioAdminNoSuchPolicy', 'The canned policy does not exist'],
  NoSuchAccount: [404, 'XMinioInvalidIAMCredentials', 'The specified service account is not found'],
} as const;

export class AdminError extends KontikiError {
  readonly status: number;
  readonly code: string;

  /** `detail` names the cause and the next step. */
  constructor(problem: keyof typeof PROBLEMS, detail: string) {
    const [status, code, sentence] = PROBLEMS[problem];
    super(`${sentence}. (${detail})`);
    this.status = status;
    this.code = code;
  }
}

/** Undefined for a failure that the admin API reports as S3 does. */
export function toAdminError(error: unknown): AdminError | undefined {
  if (error instanceof AdminError) return error;
  if (!isStoreError(error)) return undefined;
  const { reason, message, details } = error;
  if (reason === 'NoSuchAccessKey' && !details['isCaller']) {
    return new AdminError('NoSuchUser', message);
  }
  if (reason !== 'InvalidArgument' && reason !== 'LimitExceeded') return undefined;
  if (details['s3Code'] === 'MalformedPolicy') return new AdminError('MalformedPolicy', message);
  const conflict = details['conflict'] as IdentityConflict | undefined;
  return new AdminError(conflict ?? 'InvalidArgument', message);
}

export function adminErrorReply(
  { status, code, message }: Pick<AdminError, 'status' | 'code' | 'message'>,
  resource: string,
  requestId: string,
): Reply {
  const error = { Code: code, Message: message, Resource: resource, RequestId: requestId };
  return { status, json: JSON.stringify(error) };
}
