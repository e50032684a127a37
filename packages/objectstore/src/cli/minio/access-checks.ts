/**
 * Asks for the facts without which somebody could do more after the import than before it
 * (spec: O-100g). `partial` answers none of these questions.
 */
import { badArgument } from 'kontiki/cli';
import { type Configuration, policiesOnAddresses } from '../../minio/configuration.js';
import type { Variables } from '../../minio/server-settings.js';
import type { NodeOptions } from '../../node/config/options.js';
import { minioRoot } from '../node/minio-environment.js';

const NAME_PROXIES = 'Name your proxies with --trusted-proxies, or give `--trusted-proxies none`';
const REPLACE_ROOT =
  'Give the store another key with KONTIKI_ACCESS_KEY and KONTIKI_SECRET_KEY, ' +
  'or allow this one with MINIO_API_ROOT_ACCESS=on';

/** Undefined unless a policy depends on which proxies the store believes. */
export function proxyProblem(configuration: Configuration): string | undefined {
  const [first, ...others] = policiesOnAddresses(configuration);
  if (first === undefined) return undefined;
  const which =
    others.length === 0 ? `${first} decides` : `${first} and ${others.length} more decide`;
  const difference =
    "MinIO took that from any proxy's header, and here the proxy's own would count";
  return `${which} by the client's address. ${difference}`;
}

function rootQuestion({ refusedRoot: root, server }: Configuration, { accessKey }: NodeOptions) {
  if (root === undefined || accessKey?.secret !== root.secret) return undefined;
  const what =
    server.rootAccess === 'off'
      ? 'MinIO refused its root key, because root_access is off'
      : "MinIO's settings are unreadable, as without its MINIO_KMS_SECRET_KEY, " +
        'so root_access may be off';
  return `${what}. ${REPLACE_ROOT}`;
}

/** Each start stores the key of its variables, so a later one could bring the root key back. */
export function checkRootStaysOff({ accessKey }: NodeOptions): void {
  if (accessKey === undefined || process.env['MINIO_API_ROOT_ACCESS']?.trim() === 'on') return;
  if (accessKey.secret !== minioRoot()?.secret) return;
  throw badArgument(
    `the import has left out MinIO's root key because of root_access. ${REPLACE_ROOT}`,
  );
}

function originsQuestion({ server }: Configuration, { s3 }: NodeOptions, variables: Variables) {
  const name = 'MINIO_API_CORS_ALLOW_ORIGIN';
  if (!server.storedOrigins || variables[name] || !s3?.allowedOrigins?.includes('*'))
    return undefined;
  return `MinIO let browsers call only from some origins. Set ${name}=${server.storedOrigins}`;
}

/** Throws with all questions that the options of a first start leave open. */
export function checkAccessAtStart(
  configuration: Configuration,
  options: NodeOptions,
  variables: Variables,
): void {
  const proxies = options.s3?.trustedProxies === undefined && proxyProblem(configuration);
  const questions = [
    proxies && `${proxies}. ${NAME_PROXIES}`,
    rootQuestion(configuration, options),
    originsQuestion(configuration, options, variables),
  ].filter(Boolean);
  if (questions.length > 0) throw badArgument(questions.join('. '));
}

/** The command cannot see how the gateways of a running store were started. */
export function refuseUncheckedProxies(configuration: Configuration): void {
  const problem = proxyProblem(configuration);
  if (problem === undefined) return;
  const next = 'Check that each gateway names its proxies with --trusted-proxies';
  throw badArgument(`${problem}. ${next}, and repeat the import with --proxies-checked`);
}
