// The source offsets that a link could not copy.

import { linkPath } from '../api.js';
import { number, offset, time } from '../format.js';
import { pagedList } from '../list.js';
import { advice, laneLink, table } from '../widgets.js';

/** @param {Gap[]} gaps */
export const gapTable = (gaps) => table('Gaps', gaps, (g) => `${g.topic}/${g.partition}/${g.from}`, [
  { title: 'Lane', cell: (g) => laneLink(g.link, g) },
  { title: 'Reason', cell: (g) => [g.reason, advice(g)] },
  { title: 'Recorded', cell: (g) => time(g.at) },
  { title: 'From offset', numeric: true, cell: (g) => offset(g.from) },
  { title: 'To (exclusive)', numeric: true, cell: (g) => offset(g.to) },
  { title: 'Offsets', numeric: true, cell: (g) => number(g.offsets) },
]);

/** @param {Page} page */
export function showGaps(page) {
  pagedList(page, {
    path: linkPath(page.link, 'gaps'),
    search: 'Topic',
    empty: 'No gaps. A gap is a range of source offsets that could not be copied.',
    draw: (/** @type {{total: number, gaps: Gap[]}} */ { gaps }) => gapTable(gaps),
  });
}
