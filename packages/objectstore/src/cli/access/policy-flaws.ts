import { flawsOf } from '../../model/access/flaws.js';
import { parsePolicy } from '../../model/access/policy.js';
import { printWarning } from '../output.js';

/** Tells whoever has set a policy what it will not do. */
export function printFlaws(policy: string, bucket?: string): void {
  for (const { text } of flawsOf(parsePolicy(policy, bucket), bucket)) {
    printWarning(`warning: in the policy, ${text}.`);
  }
}
