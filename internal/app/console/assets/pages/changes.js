// The latest entries of the audit log.

import { denied } from '../api.js';
import { time } from '../format.js';
import { pagedList } from '../list.js';
import { advice, badge, muted, name, notice, table } from '../widgets.js';

/** @param {Change} change */
const result = (change) => (change.result === 'done' ? badge('done') : change.result === 'started' ? badge('running') : advice({ detail: change.result }));

/** @param {Page} page */
export function showChanges(page) {
  if (denied('operator')) {
    page.root.append(notice('plain', `${denied('operator')}.`));
    return page.ready();
  }
  page.root.append(muted('Failovers, failbacks and discards, and the latest changes that were requested from this service since it started.'));
  pagedList(page, {
    path: 'audit',
    search: 'User, action or subject',
    empty: 'No change has been requested.',
    draw: (/** @type {{total: number, changes: Change[]}} */ { changes }) => table('Changes', changes, (c) => c.at, [
      { title: 'Time', cell: (c) => name(time(c.at)) },
      { title: 'By', cell: (c) => name(c.by) },
      { title: 'Link', cell: (c) => name(c.link) },
      { title: 'Action', cell: (c) => c.action },
      { title: 'Subject', cell: (c) => name(c.subject) },
      { title: 'Reason', cell: (c) => name(c.reason) },
      { title: 'Result', cell: result },
    ]),
  });
}
