// The options of a failover and of a failback.

import { h } from '../dom.js';
import { choice, field, input, muted, name, select } from '../widgets.js';

/** @type {[string, string][]} */
const FENCES = [['', 'None: I stop them'], ['acl', 'Deny by ACL']];

/** @param {Link} link @returns {OptionsForm} */
export function failoverOptions(link) {
  const planned = input('planned', { type: 'checkbox' });
  const topics = input('topics', { placeholder: 'All topics' });
  const suspect = select('suspect', [['', 'Not chosen'], ['hold', 'Hold the previous offset'], ['follow', 'Follow the source']]);
  const fence = select('fence', [...FENCES, ['quota', 'Throttle by quota']]);
  const transactions = select('transactions', [['', 'Not chosen'], ['whole', 'Whole ones, however old the cut'], ['all', 'All pending records']]);
  const transactionsField = field('Transactions', transactions);
  transactionsField.hidden = true; // until a plan has a cut
  let chosen = false; // by the user

  /** @param {boolean} on */
  function setPlanned(on) {
    planned.checked = on;
    fence.disabled = !on;
  }
  setPlanned(!link.safe_to_fail_over.source_down);
  planned.addEventListener('input', () => {
    chosen = true;
    setPlanned(planned.checked);
  });

  return {
    form: h('form', { class: 'card padded' },
      choice([h('strong', {}, 'Planned. '), 'Wait until the producers stop and everything is copied. This needs the source.'], planned),
      h('div', { class: 'form-row' }, field('Topics (names or patterns, comma-separated)', topics), field('Suspect group offsets', suspect),
        field('Fence for producers', fence), transactionsField, h('button', {}, 'Plan again'))),
    read() {
      const patterns = topics.value.split(/,(?![^{]*})/).map((pattern) => pattern.trim()).filter(Boolean); // not the comma of a{1,2}
      if (topics.value !== '' && patterns.length === 0) throw new Error('the field "Topics" names no topic; empty it for the whole link');
      return { planned: planned.checked, topics: patterns, suspect: suspect.value, fence: planned.checked ? fence.value : '',
        transactions: planned.checked ? undefined : transactions.value || undefined };
    },
    offerFor(plan) {
      transactionsField.hidden = !plan.transactions?.cut;
    },
    adjust(plan) { // a plan has just tried the source, so it knows better than the overview
      if (chosen || !plan.findings?.some((f) => f.kind === (planned.checked ? 'source_needed' : 'source_alive'))) return false;
      setPlanned(!planned.checked);
      return true;
    },
  };
}

/** @param {Link} link @returns {OptionsForm} */
export function failbackOptions(link) {
  const tail = select('tail', [
    ['keep', `Keep them on ${link.source} only`],
    ['forward', `Forward them to ${link.target}, out of order`],
    ['rebuild', `Rebuild: empty the topics of ${link.source} and copy them again`],
  ]);
  const fence = select('fence', FENCES);
  let chosen = false; // by the user
  tail.addEventListener('input', () => {
    chosen = true;
  });
  return {
    form: h('form', { class: 'card padded' },
      muted('A failback makes ', name(link.source), ' the standby of ', name(link.target), '. The applications stay where they are.'),
      h('div', { class: 'form-row' }, field('Records that were never copied', tail), field(`Fence for producers on ${link.source}`, fence),
        h('button', {}, 'Plan again'))),
    read: () => ({ tail: tail.value, fence: fence.value }),
    adjust(plan) {
      if (chosen || !doubles(plan)) return false;
      tail.value = 'rebuild';
      return true;
    },
  };
}

/** Says which records a failback's choice doubles, if any. @param {Plan | undefined} plan */
export const doubles = (plan) => plan?.findings?.find((f) => f.reason === 'inexact')?.detail;
