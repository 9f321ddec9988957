// The topics of a link, and one topic with its lanes, groups, gaps and differences.

import { get, linkPath } from '../api.js';
import { causeCards } from '../causes.js';
import { h, patch } from '../dom.js';
import { byState, count, lagTime, number } from '../format.js';
import { pagedList, stateOptions, watch } from '../list.js';
import { live } from '../live.js';
import { orderButton, pauseButton, pauseOf } from '../orders.js';
import { advice, badge, card, facts, failure, href, name, notice, select, table, topicLink } from '../widgets.js';
import { differencesCard, INTENDED } from './differences.js';
import { gapTable } from './gaps.js';
import { groupTable } from './groups.js';
import { laneTable } from './lanes.js';

const ROWS_SHOWN = 12;

/** "copied" only says that the mirror exists, so the state of its lanes is shown instead. @param {Topic} topic */
const stateOf = (topic) => (topic.state === 'copied' && topic.replication?.state) || topic.state;

/** @param {Topic} topic */
const offsetsBadge = ({ offsets }) => offsets && badge(offsets.acknowledged ? 'acknowledged' : offsets.state, offsets.detail);

/** @param {string} link @param {Topic} topic @param {() => void} refresh */
const acknowledgeButton = (link, { topic, offsets }, refresh) => offsets?.state === 'shifted' && !offsets.acknowledged
  && orderButton(link, { label: 'Acknowledge shift', role: 'operator', order: { kind: 'acknowledge', topics: [topic] } }, refresh);

/** Returns a function that gives a topic's records per second since it was last called for that topic. */
function throughputMeter() {
  /** @type {Map<string, {at: number, records: number}>} */
  const seen = new Map();
  return (/** @type {Topic} */ { topic, replication }) => {
    if (!replication) return '–';
    const [before, now] = [seen.get(topic), { at: performance.now() / 1000, records: replication.copied_records }];
    seen.set(topic, now);
    // The counter falls when a lane moves to another node.
    return before && now.records >= before.records ? number((now.records - before.records) / (now.at - before.at)) : '…';
  };
}

/** @param {string} link @param {Topic} topic */
function differences(link, { topic, differs }) {
  const open = Object.entries(differs.by_state ?? {}).filter(([state]) => !INTENDED.includes(state));
  return open.length > 0 ? h('a', { href: href('topic', { link, topic }) }, open.map(([state, n]) => badge(state, `${number(n)} ${state}`))) : '–';
}

/** @param {Page} page */
export function showTopics(page) {
  const throughput = throughputMeter();
  page.root.append(h('p', {}, h('a', { href: href('differences', { link: page.link }) }, 'Compare topic configs, ACLs and quotas')));
  pagedList(page, {
    path: linkPath(page.link, 'topics'),
    search: 'Topic',
    filters: [['State', select('state', stateOptions(['copying', 'paused', 'stopped', 'degraded', 'retrying', 'waiting', 'failed', 'source_deleted', 'target_lost', 'failed_over', 'skipped']))]],
    empty: 'This link copies no topics.',
    draw: (/** @type {{total: number, topics: Topic[]}} */ { topics }) => table('Topics', topics, (t) => t.topic, [
      { title: 'Topic', cell: (t) => topicLink(page.link, t.topic) },
      { title: 'State', cell: (t) => [badge(stateOf(t)), advice({ detail: t.detail })] },
      topics.some((t) => t.target_topic !== t.topic) && { title: 'Target topic', cell: (t) => name(t.target_topic) },
      topics.some((t) => t.offsets) && { title: 'Offsets', cell: (t) => offsetsBadge(t) ?? '–' },
      { title: 'Differences', cell: (t) => differences(page.link, t) },
      { title: 'Lag (records)', numeric: true, cell: (t) => (t.replication ? number(t.replication.lag_records) : '–') },
      { title: 'Lag (time)', numeric: true, cell: (t) => (t.replication ? lagTime(t.replication) : '–') },
      { title: 'Records/s', numeric: true, cell: throughput },
      { title: 'Source partitions', numeric: true, cell: (t) => number(t.partitions) },
      { title: 'Target partitions', numeric: true, cell: (t) => (t.target_partitions ? number(t.target_partitions) : '–') },
    ]),
  });
}

/** @param {Page} page */
export function showTopic(page) {
  const { link } = page;
  const topic = page.params.get('topic') ?? '';
  const [head, compared, lists] = [1, 2, 3].map(() => page.root.appendChild(h('div', { class: 'stack' })));
  const throughput = throughputMeter();
  const list = (/** @type {string} */ kind, query = {}) => get(linkPath(link, kind), { topic, limit: ROWS_SHOWN, ...query });
  const all = (/** @type {number} */ total, /** @type {string} */ kind, query = {}) =>
    total > ROWS_SHOWN && h('a', { href: href(kind, { link, ...query }) }, `All ${number(total)} ${kind}`);
  let drawHead = () => {};

  /** @type {() => Promise<[{topics: Topic[]}, {total: number, lanes: Lane[]}, {total: number, groups: Group[]}, {total: number, gaps: Gap[]}]>} */
  const load = () => Promise.all([list('topics'), list('lanes', { sort: 'worst' }), list('groups'), list('gaps')]);
  /** @type {() => void} */
  const refresh = watch(page, load, ([{ topics }, lanes, groups, gaps]) => {
    const found = topics.find((t) => t.topic === topic);
    const rate = found ? throughput(found) : '';
    drawHead = () => patch(head, found ? summary(link, found, rate, refresh) : failure(`Link ${link} has no topic "${topic}".`));
    drawHead();
    if (found?.state === 'copied' && !compared.hasChildNodes()) compared.append(differencesCard(page, topic));
    patch(lists, found && [
      lanes.total > 0 && card('Lanes', laneTable('Lanes', lanes.lanes.sort((a, b) => a.partition - b.partition)), all(lanes.total, 'lanes', { topic })),
      groups.total > 0 && card('Groups', groupTable(link, groups.groups), all(groups.total, 'groups')),
      gaps.total > 0 && card('Gaps', gapTable(gaps.gaps), all(gaps.total, 'gaps', { q: topic })),
    ]);
  });
  live.subscribe(page.signal, () => drawHead());
}

/** @param {string} linkName @param {Topic} t @param {string} rate @param {() => void} refresh */
function summary(linkName, t, rate, refresh) {
  const link = live.link(linkName);
  const r = t.replication;
  // A cause's buttons are for its first item, so one that starts with another topic would change that topic.
  const causes = link?.causes?.filter((cause) => cause.kind !== 'paused' && cause.items?.[0].startsWith(`${t.topic}/`));
  const pause = link && pauseOf(link, t.topic);
  return h('section', { class: 'card padded' },
    h('div', { class: 'link-title', 'data-key': 'title' }, h('h2', {}, name(t.topic)), badge(stateOf(t)),
      h('div', { class: 'actions' }, acknowledgeButton(linkName, t, refresh),
        link && r && r.state !== 'closed' && t.state !== 'failed_over' && pauseButton(link, t.topic, refresh))),
    pause && t.state !== 'failed_over' && notice('warn', 'Paused by ', name(pause.by), pause.reason && [': ', name(pause.reason)]),
    causeCards(linkName, causes, refresh),
    advice(t),
    facts([
      ['Lag', r && (r.lag_records == null ? 'unknown' : `${count(r.lag_records, 'record')}, ${lagTime(r)}`)],
      ['Throughput', r && `${rate} records/s`],
      ['Lanes', r && byState(r.lanes)],
      ['Offsets', offsetsBadge(t)],
      ['Target topic', t.target_topic && name(t.target_topic)],
    ]));
}
