import { StoreError } from './errors.js';

export const ZONE_PATTERN = /^[A-Za-z0-9][\w./-]{0,62}$/;

export function checkZone(zone: string): void {
  if (ZONE_PATTERN.test(zone)) return;
  const rule =
    'up to 63 letters, digits and the signs . _ - /, and begins with a letter or a digit';
  const what = `${JSON.stringify(zone.slice(0, 80))} is no name for a zone (--zone)`;
  throw new StoreError('InvalidArgument', `${what}: a name has ${rule}`);
}
