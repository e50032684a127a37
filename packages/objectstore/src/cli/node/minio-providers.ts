/** The OpenID providers of MinIO's variables. */
import type { Logger } from 'kontiki';
import {
  MINIO_PROVIDER_KEYS,
  NO_VENDOR,
  providerOfMinio,
  providerVariable,
  switchOf,
} from '../../client/access/declared-providers.js';
import type { ClusterClient } from '../../client/cluster-client.js';
import type { Provider } from '../../model/access/providers.js';
import { isStoreError, messageOf } from '../../model/errors.js';
import { variable } from './minio-environment.js';

const SWITCH = /^MINIO_IDENTITY_OPENID_ENABLE(_|$)/;
const PLUGINS = ['MINIO_POLICY_PLUGIN_URL', 'MINIO_POLICY_OPA_URL', 'MINIO_IAM_OPA_URL'];

/** Earlier releases have started with any of these variables, so a wrong one is only a warning. */
export function minioProviders(logger: Logger): { providers: Provider[]; used: string[] } {
  const { env } = process;
  const found = { providers: [] as Provider[], used: [] as string[] };
  // A plugin has limited what the policies allow.
  if (PLUGINS.some((name) => env[name])) return found;
  for (const name of Object.keys(env)) {
    const [isUrl, target = '_'] = /^MINIO_IDENTITY_OPENID_CONFIG_URL(?:_(.+))?$/.exec(name) ?? [];
    if (SWITCH.test(name)) found.used.push(name);
    if (!isUrl) continue;
    const read = (key: string) => variable(providerVariable(target, key));
    try {
      const provider = providerOfMinio(target, read, {
        origin: 'variables',
        consoleUrl: env['MINIO_BROWSER_REDIRECT_URL'],
      });
      if (provider) found.providers.push(provider);
      if (provider && read('vendor')) logger.log('warn', NO_VENDOR);
      const names = MINIO_PROVIDER_KEYS.split('|').map((key) => providerVariable(target, key));
      found.used.push(...names.flatMap((one) => [one, `${one}_FILE`]));
    } catch (error) {
      if (!isStoreError(error)) throw error;
      logger.log('warn', `${name} is not used. Correct the variables of ${error.message}`);
    }
  }
  return found;
}

/** Obeys ENABLE for MinIO's stored providers, and warns of those without variables. */
async function review(
  om: ClusterClient['om'],
  declared: readonly Provider[],
  logger: Logger,
): Promise<void> {
  for (const { name, origin } of (await om.call('listProviders', {})).items) {
    if (origin === undefined || declared.some((one) => one.name === name)) continue;
    const isOn = switchOf(variable(providerVariable(name === 'default' ? '_' : name, 'enable')));
    if (isOn !== undefined) await om.call('switchProvider', { name, isOff: !isOn });
    if (isOn === false || origin !== 'variables') continue;
    const next = `To end it, run \`kontiki-objectstore idp remove ${name}\``;
    logger.log('warn', `the provider ${name} stays, although its variables are gone. ${next}`);
  }
}

/** Never rejects: the OM may be of an earlier release, or the node may be stopping. */
export const reviewStoredProviders: typeof review = (om, declared, logger) =>
  review(om, declared, logger).catch((error) => {
    const level = Object.keys(process.env).some((name) => SWITCH.test(name)) ? 'error' : 'debug';
    logger.log(level, `cannot turn providers on or off: ${messageOf(error)}. Check \`idp list\``);
  });
