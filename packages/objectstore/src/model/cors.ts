/** What the CORS rules of a bucket must keep to, whichever way they are set. */
import { isHeaderName } from './header-names.js';
import type { CorsRule } from './namespace.js';

export const MAX_CORS_RULES = 100;
export const CORS_METHODS = ['GET', 'PUT', 'POST', 'DELETE', 'HEAD'];

/** Undefined if the rule is valid. */
export function problemOfCorsRule(rule: CorsRule): string | undefined {
  if (!rule.allowedMethods.every((method) => CORS_METHODS.includes(method))) {
    return `An AllowedMethod must be one of ${CORS_METHODS.join(', ')}.`;
  }
  if ([...rule.allowedOrigins, ...rule.allowedHeaders].some((one) => one.split('*').length > 2)) {
    return 'An AllowedOrigin or an AllowedHeader may have only one wildcard.';
  }
  return rule.exposeHeaders.every(isHeaderName) ? undefined : 'An ExposeHeader is no header name.';
}
