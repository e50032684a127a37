<script setup lang="ts">
import { computed, onBeforeUnmount, onMounted, ref, shallowRef, triggerRef } from 'vue';
import {
  type Flight,
  LiveCluster,
  replay,
} from '../../../packages/kontiki/src/core/scenario/live-cluster.test-support.ts';
import type { SimNode } from '../../../packages/kontiki/src/core/scenario/node.test-support.ts';
import {
  type ActKind,
  formatStory,
  linkIds,
  parseStory,
  SIZES,
  type Story,
  serverIds,
} from '../../../packages/kontiki/src/core/scenario/story.test-support.ts';
import { roleName } from '../../../packages/kontiki/src/protocol/peer.ts';

/** A picture stands beside other things: it has no controls, and leaves the page's address alone. */
const { isPicture = false } = defineProps<{ isPicture?: boolean }>();

const CENTRE = { x: 240, y: 190 };
const RADIUS = 140;
const NODE_RADIUS = 42;
/** By then there is a leader, at the beginning as after the loss of one. */
const ELECTED_MS = 1000;
/** Milliseconds of the cluster in one of the reader. */
const SPEEDS = { slow: 1 / 50, medium: 1 / 20, fast: 1 / 5, real: 1 };
/** A page that was hidden does not catch up. */
const FRAME_MAX_MS = 100;

const cluster = shallowRef(new LiveCluster({ seed: 1, size: 3 }));
const speed = ref<keyof typeof SPEEDS>('medium');
const isPlaying = ref(false);
const problem = ref('');
/** What is still to be done while a story is told from its beginning. */
let ahead: Story['acts'] = [];
let frame = 0;
let lastFrameMs = 0;
/** Parts of a millisecond that are not played yet. */
let restMs = 0;

const size = computed(() => cluster.value.nodes.size);
const places = computed(() => {
  const ids = serverIds(size.value);
  return new Map(
    ids.map((id, i) => {
      const angle = (2 * Math.PI * i) / ids.length - Math.PI / 2;
      const x = CENTRE.x + RADIUS * Math.cos(angle) * 1.2;
      return [id, { x, y: CENTRE.y + RADIUS * Math.sin(angle) }];
    }),
  );
});
/** Just large enough for all servers. */
const viewBox = computed(() => {
  const heights = [...places.value.values()].map(({ y }) => y);
  const top = Math.min(...heights) - NODE_RADIUS - 8;
  return `0 ${top} 480 ${Math.max(...heights) + NODE_RADIUS + 8 - top}`;
});
const links = computed(() =>
  linkIds(size.value).map((id) => {
    const [from = '', to = ''] = id.split('-');
    const isCut = cluster.value.cut.has(id);
    return { id, isCut, a: places.value.get(from), b: places.value.get(to) };
  }),
);
const servers = computed(() =>
  [...cluster.value.nodes.values()].map((node) => {
    const { engine, up, id, disk } = node;
    const role = up ? roleName(engine.role).toLowerCase() : 'stopped';
    const entries = disk.log.map(({ index, term, payload }) => {
      const isCommitted = up && index <= engine.commitIndex;
      return { index, term, isCommitted, text: payload === 'own' ? '·' : payload };
    });
    return {
      id,
      up,
      role,
      term: up ? engine.currentTerm : disk.term,
      entries,
      isCutOff: isCutOff(node),
    };
  }),
);
const dots = computed(() => cluster.value.flights.map(dotOf));

function linksOf(id: string): string[] {
  return linkIds(size.value).filter((link) => link.split('-').includes(id));
}

function isCutOff({ id }: SimNode): boolean {
  return linksOf(id).every((link) => cluster.value.cut.has(link));
}

/** A message that will not arrive ends half way. */
function dotOf({ message, sentMs, dueMs }: Flight) {
  const from = places.value.get(message.from) ?? CENTRE;
  const to = places.value.get(message.to) ?? CENTRE;
  const part = (cluster.value.nowMs - sentMs) / (dueMs - sentMs || 1);
  const share = cluster.value.arrives(message) ? part : part / 2;
  const isEmpty = message.kind !== 'append' || message.request.entries.length === 0;
  return {
    x: from.x + (to.x - from.x) * share,
    y: from.y + (to.y - from.y) * share,
    radius: isEmpty ? 4 : 7,
    kind: message.kind.startsWith('vote') ? 'vote' : 'append',
  };
}

/** Keeps the address in step with what was done. */
function note() {
  if (isPicture) return;
  const { seed, acts } = cluster.value;
  const address = `#${formatStory({ seed, size: size.value, acts })}`;
  history.replaceState(history.state, '', address);
}

function act(kind: ActKind, ...targets: string[]) {
  ahead = [];
  for (const target of targets) cluster.value.act(kind, target);
  // Whoever wants nothing to move sees what comes of it.
  if (isPicture && !isPlaying.value) play(ELECTED_MS);
  triggerRef(cluster);
  note();
}

function toggleLink(id: string) {
  act(cluster.value.cut.has(id) ? 'mend' : 'cut', id);
}

function toggleLinksOf(id: string, isCutOff: boolean) {
  const changed = linksOf(id).filter((link) => cluster.value.cut.has(link) === isCutOff);
  act(isCutOff ? 'mend' : 'cut', ...changed);
}

function begin(seed: number, servers: number) {
  ahead = [];
  cluster.value = new LiveCluster({ seed, size: servers });
  note();
}

/** Tells the story of the address again, from its beginning. */
function tellAgain() {
  const { seed, acts } = cluster.value;
  ahead = [...acts];
  cluster.value = new LiveCluster({ seed, size: size.value });
  isPlaying.value = true;
}

function play(ms: number) {
  const untilMs = cluster.value.nowMs + ms;
  while (ahead[0] !== undefined && ahead[0].atMs <= untilMs) {
    const [next, ...rest] = ahead;
    cluster.value.runTo(next.atMs);
    cluster.value.act(next.kind, next.target);
    ahead = rest;
  }
  cluster.value.runTo(untilMs);
  triggerRef(cluster);
}

function onFrame(nowMs: number) {
  frame = requestAnimationFrame(onFrame);
  const passedMs = Math.min(nowMs - lastFrameMs, FRAME_MAX_MS);
  lastFrameMs = nowMs;
  if (!isPlaying.value) return;
  restMs += passedMs * SPEEDS[speed.value];
  const wholeMs = Math.floor(restMs);
  restMs -= wholeMs;
  if (wholeMs > 0) play(wholeMs);
}

function read() {
  problem.value = '';
  try {
    cluster.value = replay(parseStory(location.hash.slice(1)));
  } catch (error) {
    problem.value = error instanceof Error ? error.message : String(error);
  }
}

onMounted(() => {
  if (isPicture) play(ELECTED_MS);
  else {
    read();
    addEventListener('hashchange', read);
  }
  lastFrameMs = performance.now();
  frame = requestAnimationFrame(onFrame);
  isPlaying.value = !matchMedia('(prefers-reduced-motion: reduce)').matches;
});
onBeforeUnmount(() => {
  removeEventListener('hashchange', read);
  cancelAnimationFrame(frame);
});
</script>

<template>
  <div class="cluster">
    <p v-if="problem" role="alert">{{ problem }}</p>
    <div v-if="!isPicture" class="controls">
      <button type="button" @click="isPlaying = !isPlaying">{{ isPlaying ? 'Pause' : 'Play' }}</button>
      <button type="button" @click="play(10)">+ 10 ms</button>
      <button type="button" @click="tellAgain">Replay</button>
      <button type="button" @click="begin(Math.floor(Math.random() * 1e6), size)">New run</button>
      <label>Speed
        <select v-model="speed"><option v-for="(_, name) in SPEEDS" :key="name">{{ name }}</option></select>
      </label>
      <label>Servers
        <select :value="size" @change="begin(cluster.seed, Number(($event.target as HTMLSelectElement).value))">
          <option v-for="count in SIZES" :key="count">{{ count }}</option>
        </select>
      </label>
      <output>{{ Math.floor(cluster.nowMs) }} ms</output>
    </div>

    <svg :viewBox="viewBox" aria-label="Servers and the links between them">
      <g v-for="link in links" :key="link.id" class="link" :class="{ cut: link.isCut }" role="button" tabindex="0"
        :aria-label="`${link.isCut ? 'Restore' : 'Cut'} ${link.id}`" @click="toggleLink(link.id)"
        @keydown.enter="toggleLink(link.id)">
        <line class="reach" :x1="link.a?.x" :y1="link.a?.y" :x2="link.b?.x" :y2="link.b?.y" />
        <line :x1="link.a?.x" :y1="link.a?.y" :x2="link.b?.x" :y2="link.b?.y" />
      </g>
      <circle v-for="(dot, i) in dots" :key="i" class="dot" :class="dot.kind" :cx="dot.x" :cy="dot.y" :r="dot.radius" />
      <g v-for="{ id, up, role, term } in servers" :key="id" class="server" :class="role" v-bind="isPicture ?
        { role: 'button', tabindex: 0, 'aria-label': `${up ? 'Stop' : 'Start'} ${id}` } : {}"
        @click="isPicture && act(up ? 'stop' : 'start', id)" @keydown.enter="isPicture && act(up ? 'stop' : 'start', id)"
        :transform="`translate(${places.get(id)?.x} ${places.get(id)?.y})`">
        <circle :r="NODE_RADIUS" />
        <text y="-12" class="name">{{ id }}</text>
        <text y="7">{{ role }}</text>
        <text y="25">term {{ term }}</text>
      </g>
    </svg>

    <ul v-if="!isPicture" class="logs">
      <li v-for="{ id, up, role, term, entries, isCutOff } in servers" :key="id" :data-server="id" :data-role="role"
        :data-term="term">
        <strong>{{ id }}</strong>
        <span class="acts">
          <button type="button" :disabled="!up" @click="act('write', id)">Write</button>
          <button type="button" @click="act(up ? 'stop' : 'start', id)">{{ up ? 'Stop' : 'Start' }}</button>
          <button type="button" @click="toggleLinksOf(id, isCutOff)">{{ isCutOff ? 'Reconnect' : 'Isolate' }}</button>
        </span>
        <ol :aria-label="`Log of ${id}`">
          <li v-for="entry in entries" :key="entry.index" :class="{ committed: entry.isCommitted }"
            :style="{ '--hue': entry.term * 77 }" :title="`entry ${entry.index} of term ${entry.term}`">{{ entry.text }}</li>
        </ol>
      </li>
    </ul>

    <p v-if="isPicture" class="caption">The real consensus engine is running in your browser. Click the leader to
      stop it, or a link to cut it.</p>
    <ol v-else class="events" aria-label="Events">
      <li v-for="(event, i) in cluster.events.slice(-8).reverse()" :key="i">
        <time>{{ Math.floor(event.atMs) }} ms</time> {{ event.text.replace(/: mend$/, ': restore') }}
      </li>
    </ol>
  </div>
</template>

<style scoped>
.cluster { font-size: 14px; }
.controls { display: flex; flex-wrap: wrap; gap: 8px 12px; align-items: center; }
.controls output { margin-left: auto; font-variant-numeric: tabular-nums; }
select { appearance: auto; }
button, select { border: 1px solid var(--vp-c-divider); border-radius: 6px; padding: 2px 10px; background: var(--vp-c-bg-soft); }
button:hover:not(:disabled) { border-color: var(--vp-c-brand-1); }
button:disabled { opacity: 0.4; }
svg { display: block; width: 100%; max-width: 560px; margin: 8px auto; }
line { stroke: var(--vp-c-text-3); stroke-width: 2; }
.reach { stroke: transparent; stroke-width: 24; }
.link { cursor: pointer; outline: none; }
.link:hover line:not(.reach), .link:focus-visible line:not(.reach) { stroke: var(--vp-c-brand-1); stroke-width: 4; }
.cut line:not(.reach) { stroke: var(--vp-c-red-1); stroke-dasharray: 4 10; }
.dot.append { fill: var(--vp-c-brand-1); }
.dot.vote { fill: var(--vp-c-yellow-1); }
.server circle { fill: var(--vp-c-bg-soft); stroke: var(--vp-c-text-3); stroke-width: 3; }
.server[role=button] { cursor: pointer; outline: none; }
.server[role=button]:hover circle, .server[role=button]:focus-visible circle { stroke: var(--vp-c-brand-1); }
.caption { max-width: 400px; margin: 0 auto; text-align: center; color: var(--vp-c-text-2); font-size: 13px; line-height: 20px; }
.server text { text-anchor: middle; font-size: 13px; fill: var(--vp-c-text-1); }
.server .name { font-weight: 700; font-size: 16px; }
.leader circle { stroke: var(--vp-c-green-1); stroke-width: 6; }
.candidate circle { stroke: var(--vp-c-yellow-1); stroke-width: 6; }
.stopped text { fill: var(--vp-c-text-3); }
.stopped circle { stroke-dasharray: 5 5; }
.logs, .logs ol, .events { list-style: none; margin: 0; padding: 0; }
.logs > li { display: flex; flex-wrap: wrap; gap: 6px 12px; align-items: center; margin: 0; padding: 8px 0; border-top: 1px solid var(--vp-c-divider); }
strong { min-width: 1.5em; }
.acts { display: flex; gap: 6px; }
.logs ol { display: flex; flex-wrap: wrap; gap: 4px; }
.logs ol li { margin: 0; min-width: 30px; padding: 0 6px; text-align: center; border-radius: 4px; border: 2px dashed hsl(var(--hue) 60% 50%); }
.logs ol li.committed { border-style: solid; background: hsl(var(--hue) 60% 50% / 0.25); }
.events { margin-top: 12px; min-height: 12em; color: var(--vp-c-text-2); }
.events li { margin: 0; }
.events time { display: inline-block; min-width: 5.5em; font-variant-numeric: tabular-nums; }
</style>
