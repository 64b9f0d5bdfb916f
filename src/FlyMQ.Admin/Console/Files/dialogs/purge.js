import { field, input, select } from '../components/controls.js';
import { confirmDanger } from '../components/dialog.js';
import { slot } from '../components/layout.js';
import { notice, toast } from '../components/notice.js';
import { positionFields, POSITIONS } from '../components/position.js';
import { path, send } from '../lib/api.js';
import { fill, h } from '../lib/dom.js';
import { plural } from '../lib/format.js';
import { reload } from '../lib/router.js';

/**
 * @typedef {object} Purge
 * @property {number} records
 * @property {string} understood
 * @property {boolean} [unchanged]
 * @property {boolean} [upper_bound]
 * @property {string} [left_out]
 * @property {string} [way_back]
 */

/** @param {Purge} purge */
const nothing = (purge) =>
  `${purge.left_out ? 'No record can be deleted.' : 'There is no record to delete.'} Nothing changes.`;

/** @param {Purge} purge */
const recordsOf = (purge) => `${purge.upper_bound ? 'up to ' : ''}${plural(purge.records, 'record')}`;

/**
 * Deletes a topic's records: all, or those before an offset or a time. The button works only after a dry run.
 * @param {string} name
 */
export function openPurge(name) {
  const before = /** @type {HTMLSelectElement} */ (select('before', [['all', 'The end'], ...POSITIONS], 'all', {}));
  const partition = /** @type {HTMLInputElement} */ (
    input('partition', { type: 'number', min: 0, placeholder: 'All' })
  );
  const position = positionFields();
  const choices = h(
    'div.stack',
    { oninput: preview },
    h('div.fields', {}, field('Partition', partition, null), field('Delete before', before, null)),
    position.elements,
  );
  const plan = slot('.stack');
  /** @type {object|null} */
  let latest = null;

  /**
   * @param {boolean} isDryRun
   * @returns {Promise<Purge>}
   */
  const purge = (isDryRun) => send('POST', path`topics/${name}/purge`, { body: latest, query: { dry_run: isDryRun } });

  async function preview() {
    position.show(before.value);
    [submit.disabled, latest] = [true, null];
    if (choices.querySelector(':invalid'))
      return fill(plan, notice('info', 'Fill in the fields to see what is deleted.'));
    const { offset, time } = position.read(before.value);
    const partitions = partition.value ? [partition.valueAsNumber] : null;
    const body = (latest = { partitions, before_offset: offset, before_time: time });
    const answer = await purge(true).catch((/** @type {Error} */ error) => error);
    if (body !== latest) return;
    fill(plan, answer instanceof Error ? notice('warn', answer.message) : planOf(answer, before.value === 'all'));
    submit.disabled = answer instanceof Error || Boolean(answer.unchanged);
  }

  const form = confirmDanger({
    title: `Purge ${name}?`,
    text: 'The topic and its configuration stay.',
    choices: [choices, plan],
    name,
    submit: 'Purge topic',
    async action() {
      const done = await purge(false);
      toast(done.unchanged ? nothing(done) : `Deleted ${recordsOf(done)}`);
      reload();
    },
  });
  const submit = /** @type {HTMLButtonElement} */ (form.querySelector('[type=submit]'));
  preview();
}

/**
 * @param {Purge} purge
 * @param {boolean} isAll
 */
const planOf = (purge, isAll) => [
  purge.unchanged
    ? notice('info', `${purge.understood} ${nothing(purge)}`)
    : notice(
        'warn',
        h('b', {}, `This deletes ${recordsOf(purge)}. `),
        isAll ? 'It also deletes those that arrive until you confirm.' : purge.understood,
        ` ${purge.way_back ?? 'It cannot be undone.'}`,
      ),
  purge.left_out && notice('warn', purge.left_out),
];
