// Buttons that send an order for a link, or for its topics, lanes or groups.

import { linkPath } from './api.js';
import { confirmChange, postSteps } from './dialog.js';
import { number } from './format.js';
import { live } from './live.js';
import { button, field, input } from './widgets.js';

/** Names what an order is about. @param {string} link @param {Order} order */
function subjectOf(link, { lanes = [], topics = [], groups = [] }) {
  const [first = link, ...others] = [...lanes.map((l) => `${l.topic}/${l.partition}`), ...topics, ...groups];
  return others.length ? `${first} and ${number(others.length)} more` : first;
}

/** @param {string} link @param {Action} action @param {() => void} [refresh] For data that the overview lacks. */
export const orderButton = (link, action, refresh) => button(action.label, action.role, () => {
  const to = action.needs_offset ? input('to', { inputmode: 'numeric', pattern: '[0-9]{1,15}', required: true, value: action.order.to }) : undefined;
  const reason = input('order-reason', { maxlength: 200 });
  const send = (/** @type {boolean} */ dryRun) =>
    postSteps(linkPath(link, 'orders'), { ...action.order, ...(to && { to: Number(to.value) }), reason: reason.value, dry_run: dryRun });
  confirmChange({
    title: `${action.label}: ${subjectOf(link, action.order)}`,
    body: [to && field('Source offset to resume at', to), field('Reason (optional)', reason)],
    planInput: to,
    plan: () => send(true),
    skipsGrow: action.order.kind === 'adopt',
    async run() {
      let steps = await send(false);
      while (steps.some((step) => step.matching)) steps = await send(false); // each request waits for its timeout
      live.refresh();
      refresh?.();
      return steps;
    },
  });
});

/** Returns the pause of a topic, or with '' that of the whole link. @param {Link} link @param {string} topic */
export const pauseOf = (link, topic) => link.pauses?.find((pause) => pause.topic === topic);

/** Pauses or resumes a topic, or with '' the link. @param {Link} link @param {string} topic @param {() => void} [refresh] */
export function pauseButton(link, topic, refresh) {
  const [verb, kind] = pauseOf(link, topic) ? ['Resume', 'resume'] : ['Pause', 'pause'];
  return orderButton(link.name, { label: `${verb} ${topic ? 'topic' : 'link'}`, role: 'operator', order: { kind, topics: topic ? [topic] : [] } }, refresh);
}
