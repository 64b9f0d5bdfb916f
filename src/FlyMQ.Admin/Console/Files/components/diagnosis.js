import { h, icon } from '../lib/dom.js';
import { visible } from '../lib/format.js';
import { href } from '../lib/router.js';
import { button } from './controls.js';
import { command } from './layout.js';
import { notice } from './notice.js';

/**
 * @typedef {object} RecordPlace
 * @property {string} topic
 * @property {number} partition
 * @property {number} offset
 */

/**
 * @typedef {object} Finding
 * @property {string} reason
 * @property {string} summary
 * @property {string[]} evidence
 * @property {string} next_step
 * @property {string[]} commands
 * @property {RecordPlace|null} record
 * @property {number|null} last_offset
 */

/**
 * @typedef {object} Diagnosis
 * @property {'late'|'ok'|'catching_up'|'unclear'} status
 * @property {string} summary
 * @property {Finding[]} causes
 * @property {Finding[]} warnings
 */

/**
 * The address of the record browser, beginning at one record.
 * @param {RecordPlace} place
 * @param {{isolation?: string}} [query]
 * @returns {string}
 */
export const recordAddress = ({ topic, partition, offset }, query) =>
  href(['topics', topic, 'records'], { partition, from: offset, ...query });

/**
 * Says why a group is late.
 * @param {Diagnosis} diagnosis
 * @param {((place: RecordPlace, last: number) => unknown)|null} onSkip Null if the user may not reset the group.
 * @returns {Element[]}
 */
export function diagnosisView({ status, summary, causes, warnings }, onSkip) {
  return [
    ...(causes.length ? [] : [notice(status === 'ok' ? 'good' : 'info', visible(summary))]),
    ...causes.map((cause) => findingView('bad', cause, onSkip)),
    ...warnings.map((warning) => findingView('warn', warning, null)),
  ];
}

/**
 * @param {'bad'|'warn'} tone
 * @param {Finding} finding
 * @param {((place: RecordPlace, last: number) => unknown)|null} onSkip
 * @returns {Element}
 */
function findingView(
  tone,
  { reason, summary, evidence, next_step: nextStep, commands, record, last_offset: last },
  onSkip,
) {
  const query = reason === 'open_transaction' ? { isolation: 'read_uncommitted' } : {};
  const actions = record && [
    h('a.button', { href: recordAddress(record, query) }, icon('magnifying-glass'), `Show offset ${record.offset}`),
    reason === 'stuck_record' &&
      onSkip &&
      button('Skip the record', () => onSkip(record, last ?? record.offset), { symbol: 'forward-step' }),
  ];
  // The text changes with every refresh, and a live region would be read aloud each time.
  return h(
    'section.notice.finding',
    { class: tone, 'data-key': `${reason} ${commands.join()}` },
    icon(tone === 'bad' ? 'circle-exclamation' : 'triangle-exclamation'),
    h(
      'div',
      h('h2', visible(summary)),
      evidence.length > 0 &&
        h(
          'ul',
          evidence.map((line) => h('li', visible(line))),
        ),
      h('p', h('b', 'Next: '), visible(nextStep)),
      (actions || commands.length > 0) &&
        h('div.row', actions, reason !== 'stuck_record' && commands.map((text) => command(text))),
    ),
  );
}
