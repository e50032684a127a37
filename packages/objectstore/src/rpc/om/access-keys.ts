/** The methods of the OM for access keys. */
import type { AccessKey } from '../../model/namespace.js';
import type { Empty } from '../control/service.js';
import type { Caller, Page } from './arguments.js';

export interface AccessKeyCommands {
  /**
   * With `ifNone`, it does nothing once the store has had any key: for the first start. With
   * `replaces`, it takes the place of a key with its id, whose requests in flight commit nothing.
   */
  createAccessKey(
    args: Caller & { key: Omit<AccessKey, 'createdMs'>; ifNone?: boolean; replaces?: boolean },
  ): {
    isCreated: boolean;
  };
  revokeAccessKey(args: Caller & { id: string }): Empty;
}

export interface AccessKeyQueries {
  listAccessKeys(args: { after?: string; limit: number }): Page<Omit<AccessKey, 'secret'>>;
}
