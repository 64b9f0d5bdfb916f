import { checkbox, field, select } from '../components/controls.js';
import { confirmDanger, openDrawer } from '../components/dialog.js';
import { slot } from '../components/layout.js';
import { findingLines } from '../components/mirror-findings.js';
import { notice, toast } from '../components/notice.js';
import { path, send } from '../lib/api.js';
import { fill, h } from '../lib/dom.js';
import { plural } from '../lib/format.js';

/** @typedef {import('../components/mirror-findings.js').Finding} Finding */

/**
 * @typedef {object} Promotion
 * @property {boolean} done
 * @property {string[]} topics
 * @property {Finding[]} waiting_for
 * @property {Finding[]} warnings
 * @property {Finding[]} stays_behind
 */

const PAUSE_MS = 1000;

/**
 * Makes a mirror's topics writable. The button works only after a dry run of the same choices.
 * @param {string} name
 * @param {string[]} topics
 * @param {() => Promise<void>} refresh
 */
export function openPromotion(name, topics, refresh) {
  const topic = /** @type {HTMLSelectElement} */ (select('topic', [['', 'The whole mirror'], ...topics], '', {}));
  const forced = checkbox('force', 'Force: do without the source', {});
  const force = /** @type {HTMLInputElement} */ (forced.querySelector('input'));
  const choices = h('div.stack', { oninput: preview }, field('Topics', topic, null), forced);
  const plan = slot('.stack');
  /** @type {object|null} */
  let latest = null;

  /**
   * @param {boolean} isDryRun
   * @returns {Promise<Promotion>}
   */
  const promote = (isDryRun) =>
    send('POST', path`mirrors/${name}/promotion`, { body: latest, query: { dry_run: isDryRun } });

  async function preview() {
    const body = (latest = { topics: topic.value ? [topic.value] : null, force: force.checked });
    submit.disabled = true;
    submit.textContent = body.force ? 'Promote by force' : 'Promote';
    fill(plan, notice('info', 'Checking…'));
    const answer = await promote(true).catch((/** @type {Error} */ error) => error);
    if (body !== latest) return;
    fill(plan, answer instanceof Error ? notice('warn', answer.message) : planOf(answer));
    submit.disabled = answer instanceof Error;
  }

  /** The broker keeps no request, so this asks until the answer is done, or the dialog is closed. */
  async function action() {
    /** @type {Finding[]} */
    const warnings = [];
    topic.disabled = force.disabled = true;
    try {
      while (form.isConnected) {
        const answer = await promote(false);
        warnings.push(...answer.warnings);
        if (answer.done) return toast(`Promoted ${plural(answer.topics.length, 'topic')}`);
        fill(plan, planOf(answer));
        await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
      }
      toast('The console waits no longer. A promotion that has begun goes on.', 'info');
    } finally {
      topic.disabled = force.disabled = false;
      // The broker tells them only once.
      if (warnings.length > 0) openDrawer('Warnings of the promotion', warningsOf(warnings), null);
      refresh();
    }
  }

  const form = confirmDanger({
    title: `Promote ${name}?`,
    text: 'The topics take producers, and are copied no more. It cannot be undone. Stop the clients of the source first.',
    choices: [choices, plan],
    name,
    submit: 'Promote',
    action,
  });
  const submit = /** @type {HTMLButtonElement} */ (form.querySelector('[type=submit]'));
  preview();
}

/** @param {Finding[]} warnings */
const warningsOf = (warnings) => notice('warn', h('div.stack', {}, findingLines(warnings)));

/** @param {Promotion} promotion */
const planOf = ({ done, topics, waiting_for: waiting, warnings, stays_behind: behind }) => [
  !done && notice('info', h('b', 'The promotion waits for this:'), findingLines(waiting)),
  warnings.length > 0
    ? warningsOf(warnings)
    : done && notice('good', `Nothing is in the way of ${plural(topics.length, 'topic')}.`),
  h('details', {}, h('summary', `What stays behind (${behind.length})`), h('div.stack', {}, findingLines(behind))),
];
