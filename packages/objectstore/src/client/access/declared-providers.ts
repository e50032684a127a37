/** OpenID providers, as the declared file and MinIO's settings give them. */
import { checkOptions } from '../../common/options.js';
import { flawOfProvider, PROVIDER_FIELDS, type Provider } from '../../model/access/providers.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import { counted } from '../../model/text.js';
import type { OmClient } from '../../rpc/api/om-api.js';
import type { Warn } from './replaced-keys.js';

/** The keys of MinIO's `identity_openid`. A longer one is before those that it begins with. */
export const MINIO_PROVIDER_KEYS =
  'enable|config_url|client_id|client_secret|display_name|scopes|claim_name|claim_prefix|' +
  'claim_userinfo|role_policy|redirect_uri_dynamic|redirect_uri|comment';

export const NO_VENDOR =
  'users who are removed at Keycloak are not detected. Disable them with `user set NAME --disable`';

export const overruledText = (name: string): string =>
  `the provider ${name} is declared, so MinIO's variables for it have no effect. Remove them`;

export const providerVariable = (target: string, key: string): string =>
  `MINIO_IDENTITY_OPENID_${key.toUpperCase()}${target === '_' ? '' : `_${target}`}`;

export function checkProvider(provider: Provider): void {
  const subject = `the provider ${provider.name}`;
  checkOptions(subject, provider, PROVIDER_FIELDS);
  const flaw = flawOfProvider(provider);
  if (flaw !== undefined) throw new StoreError('InvalidArgument', `${subject}: ${flaw}`);
}

/** The list form of a Compose file leaves the quotes in the value. */
const unquoted = (text: string | undefined): string | undefined =>
  text?.trim().replace(/^(["'])(.*)\1$/, '$2') || undefined;

/** How MinIO spells the values of a switch. */
export const ON = /^(on|true|yes|enabled|t|1)$/i;
export const OFF = /^(off|false|no|disabled|f|0)$/i;

/** Undefined if it is not set. A value that is neither on nor off counts as off. */
export function switchOf(given: string | undefined): boolean | undefined {
  const text = unquoted(given);
  return text === undefined ? undefined : ON.test(text);
}

/** Undefined if it is turned off. Throws `InvalidArgument`. MinIO's default `target` is `_`. */
export function providerOfMinio(
  target: string,
  read: (key: string) => string | undefined,
  { origin, consoleUrl }: Pick<Provider, 'origin'> & { readonly consoleUrl: string | undefined },
): Provider | undefined {
  const text = (key: string) => unquoted(read(key));
  const isOn = (key: string): boolean | undefined => {
    const value = text(key);
    if (value === undefined || ON.test(value) || OFF.test(value)) return switchOf(value);
    const shown = JSON.stringify(value);
    const what = `${providerVariable(target, key)} must be on or off, and not ${shown}`;
    throw new StoreError(
      'InvalidArgument',
      `the provider ${target === '_' ? 'default' : target}: ${what}`,
    );
  };
  const configUrl = text('config_url');
  if (configUrl === undefined || isOn('enable') === false) return undefined;
  const policies = text('role_policy')
    ?.split(/\s*,\s*/)
    .filter(Boolean);
  const ofConsole = consoleUrl ? `${consoleUrl.replace(/\/+$/, '')}/oauth_callback` : undefined;
  const provider: Provider = {
    name: target === '_' ? 'default' : target,
    origin,
    configUrl,
    policies,
    clientId: text('client_id') ?? '',
    clientSecret: text('client_secret'),
    displayName: text('display_name') ?? (target === '_' ? 'OpenID' : undefined),
    scopes: text('scopes')?.match(/[^\s,]+/g) ?? undefined,
    claim: policies ? undefined : `${text('claim_prefix') ?? ''}${text('claim_name') ?? 'policy'}`,
    userInfo: isOn('claim_userinfo') || undefined,
    redirectUri: isOn('redirect_uri_dynamic') ? undefined : (text('redirect_uri') ?? ofConsole),
  };
  checkProvider(provider);
  return provider;
}

/** Resolves to whether anything but its secret has changed. */
export async function applyProvider(
  om: OmClient,
  provider: Provider,
  warn: Warn,
): Promise<boolean> {
  const { name, origin, policies = [] } = provider;
  // With MinIO's variables, a script creates the policy after the start.
  for (const policy of origin ? [] : policies) await om.call('getPolicy', { name: policy });
  try {
    const { isChanged, endedUsers, isOverruled, losesSecret } = await om.call('putProvider', {
      provider,
    });
    if (isOverruled) warn?.(overruledText(name));
    if (losesSecret)
      warn?.(`the provider ${name} has lost its secret. Give \`clientSecret\` again`);
    if (endedUsers > 0) {
      const users = counted(endedUsers, 'user');
      const what = `the provider ${name} has other rules, so ${users} must sign in again`;
      warn?.(`${what}. Until then their service accounts may have no rights`);
    }
    return isChanged;
  } catch (error) {
    // Earlier releases have ignored the variables, so they must not stop a rolling upgrade.
    if (!origin || !isStoreError(error, 'NotSupported')) throw error;
    warn?.(`the provider ${name} is not set: ${error.message}. Then start this node again`);
    return false;
  }
}
