import { DATA_FINDINGS } from './finding-codes/data.js';
import type { FindingFields } from './finding-codes/entry.js';
import { NODE_FINDINGS } from './finding-codes/node.js';
import { SERVICE_FINDINGS } from './finding-codes/service.js';
import { SITE_FINDINGS } from './finding-codes/site.js';

export type { FindingFields };

/** The catalogue of all findings. A released code keeps its meaning and its fields. */
export const FINDINGS = {
  ...DATA_FINDINGS,
  ...NODE_FINDINGS,
  ...SERVICE_FINDINGS,
  ...SITE_FINDINGS,
};

export type FindingCode = keyof typeof FINDINGS;

/** A problem that `status` reports. Programs check `code` and `fields`, never the text. */
export interface Finding {
  /** How serious the problem is. `status` lists errors first. */
  readonly severity: 'error' | 'warning';
  /** The problem, for people. */
  readonly what: string;
  /** The next step in this case, for people. */
  readonly next: string;
  /**
   * The kind of problem, such as `DiskFailed`. Later releases may add codes. It is absent if the
   * node that found the problem runs a release without codes.
   */
  readonly code?: string;
  /** Present whenever `code` is. */
  readonly fields?: FindingFields;
  /** Whether it follows from a disk, or a node that is cut off, that another finding names. */
  readonly isEffect?: true;
}

/** A problem that a node finds with itself. */
export interface NodeFinding extends Finding {
  /** The address of a node that this one cannot reach. */
  readonly peer?: string;
  /** The SCM counts replicas of this node that may be lost, so no other node should stop. */
  readonly blocksStop?: true;
  /** Blocks that look lost may still come back, so no key should be dismissed. */
  readonly blocksRepair?: true;
}

/** The fields that a finding with this code has. */
export type FieldsOf<Code extends FindingCode> = Required<
  Pick<FindingFields, (typeof FINDINGS)[Code]['fields'][number]>
> &
  ((typeof FINDINGS)[Code] extends {
    optionalFields: readonly (infer Name extends keyof FindingFields)[];
  }
    ? Pick<FindingFields, Name>
    : unknown);

export function finding<Code extends FindingCode>(
  code: Code,
  fields: FieldsOf<Code> & FindingFields,
  what: string,
  next: string,
): Finding {
  return { severity: FINDINGS[code].severity, what, next, code, fields };
}

export function hasCode<Code extends FindingCode>(
  one: Finding,
  ...codes: readonly Code[]
): one is Finding & { readonly fields: FieldsOf<Code> } {
  return codes.some((code) => code === one.code);
}

export const FIND_KEYS = '`kontiki-objectstore fsck` names the keys';

/** A repair proves that a key is lost before it deletes it, which an operator cannot. */
export const REPAIR_KEYS = `${FIND_KEYS}: upload them again, or run \`fsck --repair\``;

export const OWN_OBJECTS = 'Objects that you no longer need can still be deleted';

/** For an error about corrupt blocks, which outlasts the deletion of their keys. */
export const END_OF_LOSS =
  'This error ends when their blocks are repaired, or freed after the grace period of a ' +
  'deletion, which is 15 minutes by default. For keys that object lock or a snapshot keeps, the ' +
  'repair needs --record-losses';
