import { loadDriver } from './driver.js';
import { Session } from './session.js';

export const UNSUPPORTED = { code: 'KONTIKI_UNSUPPORTED_SQL' };

export function sessionWith(driver: string, schema: string): Session {
  const session = new Session(loadDriver(driver), ':memory:');
  session.change('initial', [(db) => db.exec(schema)]);
  return session;
}
