// The lanes of a link, and one lane.

import { get, linkPath } from '../api.js';
import { h, patch } from '../dom.js';
import { bytes, count, lagTime, number, offset, time } from '../format.js';
import { pagedList, stateOptions, watch } from '../list.js';
import { live } from '../live.js';
import { orderButton } from '../orders.js';
import { advice, badge, card, facts, href, laneLink, muted, name, notice, select, table, topicLink } from '../widgets.js';
import { gapTable } from './gaps.js';

/** @param {Lane} lane */
const state = (lane) => badge(lane.state, lane.reason && lane.reason !== lane.state ? `${lane.state}: ${lane.reason}` : lane.state);

/** @param {Lane} lane @param {() => void} refresh */
const buttons = (lane, refresh) => lane.actions && h('div', { class: 'actions' }, lane.actions.map((action) => orderButton(lane.link, action, refresh)));

/**
 * A remedy is the same for many lanes, so only a lane's own page has it.
 * @param {string} label @param {Lane[]} lanes @param {() => void} [refresh] With it, a stopped lane has its error and its buttons.
 */
export const laneTable = (label, lanes, refresh) => table(label, lanes, (l) => `${l.topic}/${l.partition}`, [
  { title: 'Lane', cell: (l) => laneLink(l.link, l) },
  { title: 'State', cell: (l) => [state(l), refresh && l.state === 'stopped' && [advice({ detail: l.detail }), buttons(l, refresh)]] },
  lanes.some((l) => l.node) && { title: 'Node', cell: (l) => name(l.node ?? '') },
  { title: 'Lag (records)', numeric: true, cell: (l) => number(l.lag_records) },
  { title: 'Lag (time)', numeric: true, cell: lagTime },
  { title: 'Source offset', numeric: true, cell: (l) => offset(l.source_offset) },
  { title: 'Target offset', numeric: true, cell: (l) => offset(l.target_offset) },
]);

/** @param {Page} page */
export function showLanes(page) {
  const link = live.link(page.link);
  const topic = page.params.get('topic') ?? '';
  const sort = select('sort', [['', 'By name'], ['worst', 'Worst first']]);
  if (link?.worst_lanes?.some((lane) => lane.state === 'stopped')) sort.value = 'worst';
  if (topic) page.root.append(muted('Only topic ', name(topic), '. ', h('a', { href: href('lanes', { link: page.link }) }, 'Show all lanes')));
  /** @type {() => void} */
  const refresh = pagedList(page, {
    path: linkPath(page.link, 'lanes'),
    query: { topic },
    search: 'Topic or topic/partition',
    filters: [['State', select('state', stateOptions(['copying', 'stopped', 'retrying', 'paused'], link?.lanes))], ['Order', sort]],
    empty: 'This link has no lanes. A lane copies one partition.',
    draw: (/** @type {{total: number, lanes: Lane[]}} */ { lanes }) => laneTable('Lanes', lanes, refresh),
  });
}

/** @param {Page} page */
export function showLane(page) {
  const path = linkPath(page.link, 'lanes', page.params.get('topic') ?? '', page.params.get('partition') ?? '');
  const content = page.root.appendChild(h('div', { class: 'stack' }));
  /** @type {() => void} */
  const refresh = watch(page, () => get(path), (/** @type {{lane: Lane & {gaps: Gap[]}}} */ { lane }) => patch(content,
    h('section', { class: 'card padded' },
      h('div', { class: 'link-title' }, h('h2', {}, name(`${lane.topic}/${lane.partition}`)), state(lane)),
      advice(lane),
      buttons(lane, refresh),
      lane.bottleneck && notice('plain', h('strong', {}, `Limited by ${lane.bottleneck.limit}`), advice(lane.bottleneck)),
      facts([
        ['Lag', lane.lag_records == null ? 'unknown' : `${count(lane.lag_records, 'record')}, ${lagTime(lane)}`],
        ['In this state since', time(lane.since)],
        ['Copied by this process', `${count(lane.copied_records, 'record')}, ${bytes(lane.copied_bytes)}`],
        ['Node', lane.node && name(lane.node)],
      ])),
    card('Source', facts([
      ['Topic', topicLink(page.link, lane.topic)],
      ['Log start offset', offset(lane.source_start_offset)],
      ['Next offset to copy', offset(lane.source_offset)],
      ['Last stable offset', offset(lane.source_stable_offset)],
      ['High watermark', offset(lane.source_end_offset)],
    ])),
    card('Target', facts([
      ['Topic', name(lane.target_topic)],
      ['Next offset to write', offset(lane.target_offset)],
      ['End offset', offset(lane.target_end_offset)],
      ['Term', String(lane.term)],
    ])),
    lane.gaps.length > 0 && card('Gaps', gapTable(lane.gaps.slice(0, 50)),
      lane.gaps.length > 50 && h('a', { href: href('gaps', { link: page.link, q: lane.topic }) }, `All ${count(lane.gaps.length, 'gap')}`))));
}
