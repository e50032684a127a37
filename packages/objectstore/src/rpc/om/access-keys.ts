/** The methods of the OM for access keys. */
import type { AccessKey } from '../../model/access/access-key.js';
import type { Empty } from '../control/service.js';
import type { Caller, Page } from './arguments.js';

export interface AccessKeyCommands {
  /**
   * With `ifNone`, it does nothing once the store has had any key: for the first start. With
   * `replaces`, it takes the place of a key with its id, whose requests in flight commit nothing.
   * From level 4, a new key of a user who has policies or groups becomes that user's service
   * account (spec: O-120c), and so does one with a `parentId`.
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
