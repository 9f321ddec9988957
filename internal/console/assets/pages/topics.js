// The topics of a link.

import { linkPath } from '../api.js';
import { h } from '../dom.js';
import { byState, number } from '../format.js';
import { pagedList, stateOptions } from '../list.js';
import { advice, badge, href, name, select, table } from '../widgets.js';

/** @param {Page} page */
export function showTopics(page) {
  pagedList(page, {
    path: linkPath(page.link, 'topics'),
    search: 'Topic',
    filters: [['State', select('state', stateOptions(['copied', 'waiting', 'failed', 'source_deleted', 'target_lost', 'skipped']))]],
    empty: 'This link copies no topics.',
    draw: (/** @type {{total: number, topics: Topic[]}} */ { topics }) => table('Topics', topics, (t) => t.topic, [
      { title: 'Topic', cell: (t) => h('a', { href: href('lanes', { link: page.link, topic: t.topic }) }, name(t.topic)) },
      { title: 'State', cell: (t) => [badge(t.state), advice(t)] },
      { title: 'Target topic', cell: (t) => name(t.target_topic) },
      { title: 'Differences', cell: (t) => byState(t.differs) || '–' },
      { title: 'Source partitions', numeric: true, cell: (t) => number(t.partitions) },
      { title: 'Target partitions', numeric: true, cell: (t) => (t.target_partitions ? number(t.target_partitions) : '–') },
    ]),
  });
}
