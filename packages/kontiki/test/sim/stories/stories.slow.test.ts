import assert from 'node:assert/strict';
import { test } from 'node:test';
import { caseCount } from '#src/common/case-count.test-support.js';
import { STORY_NAMES, simulateStory } from './stories.js';

for (const [first, name] of STORY_NAMES.entries()) {
  test(`the story ${name} keeps its invariants`, async () => {
    for (let round = 0; round < caseCount(1, 8); round++) {
      const seed = first + round * STORY_NAMES.length;
      assert.equal((await simulateStory(seed))?.message, undefined, `seed ${seed}`);
    }
  });
}

test('a digest that outvotes a leader does not hide that its outcomes differed', async () => {
  assert.equal(
    (await simulateStory(1799396375, undefined, 'differingOutcomes'))?.message,
    undefined,
  );
});
