import { button, field, input, select } from '../components/controls.js';
import { openForm } from '../components/dialog.js';
import { notice, toast } from '../components/notice.js';
import { changedLines, verdict } from '../components/schema.js';
import { path, send } from '../lib/api.js';
import { fill, h } from '../lib/dom.js';
import { visible } from '../lib/format.js';
import { go } from '../lib/router.js';
import { FORMATS, lineOfReference, referenceOfLine, textOfFile } from '../lib/schemas.js';

/** @type {Record<string, string>} */
const ENDINGS = { avsc: 'AVRO', proto: 'PROTOBUF' };

/**
 * Checks a schema, and registers it.
 * @param {string} name The subject. Empty to have it asked for.
 * @param {import('../lib/schemas.js').Detail|null} original The version that the form starts with.
 * @param {boolean} mayRegister False if the user may only check.
 */
export function openRegisterSchema(name, original, mayRegister) {
  const area = (/** @type {object} */ props, /** @type {string|undefined} */ text) =>
    /** @type {HTMLTextAreaElement} */ (h('textarea', { spellcheck: 'false', ...props }, text));
  const subject = /** @type {HTMLInputElement} */ (
    input('subject', { value: name, required: true, readonly: Boolean(name), placeholder: 'orders-value' })
  );
  const type = /** @type {HTMLSelectElement} */ (
    select('type', [['', 'By the text'], ...Object.entries(FORMATS)], original?.info.type ?? '', {})
  );
  const file = /** @type {HTMLInputElement} */ (
    h('input', { type: 'file', hidden: true, onchange: () => showFailure(readFile) })
  );
  const schema = area({ rows: 12, required: true }, original?.schema);
  const references = area(
    { rows: 2, placeholder: 'address.proto=addresses:1' },
    original?.references.map(lineOfReference).join('\n'),
  );
  const outcome = h('div.schema-parts');
  const subjectName = () => name || subject.value.trim();
  let edits = 0;

  /** @param {string} part */
  const post = (part) =>
    send('POST', path`subjects/${subjectName()}/${part}`, {
      body: {
        schema: schema.value,
        type: type.value || null,
        references: references.value
          .split('\n')
          .filter((line) => line.trim())
          .map(referenceOfLine),
      },
    });

  // A verdict holds only for the text that it was given for.
  function forgetOutcome() {
    edits++;
    fill(outcome);
  }

  /** @param {...unknown} content */
  function show(...content) {
    fill(outcome, content);
    outcome.scrollIntoView({ block: 'nearest' });
  }

  /** @param {() => Promise<unknown>} action */
  const showFailure = (action) => action().catch((error) => show(notice('bad', visible(error.message))));

  async function readFile() {
    const chosen = file.files?.[0];
    if (!chosen) return;
    // So that the same file can be chosen again after an edit.
    file.value = '';
    schema.value = await textOfFile(chosen);
    type.value = ENDINGS[chosen.name.toLowerCase().split('.').at(-1) ?? ''] ?? '';
    forgetOutcome();
  }

  async function check() {
    const before = edits;
    const { summary, problems, diff } = await post('check');
    if (edits === before) show(verdict(summary, problems, 'bad'), changedLines(diff));
  }

  async function register() {
    forgetOutcome();
    toast(visible((await post('versions')).summary));
    go(['schemas', subjectName()], null);
  }

  const form = openForm({
    title: !name ? 'Register a schema' : mayRegister ? 'New version' : 'Check a change',
    isWide: true,
    fields: [
      h('div.fields', {}, field('Subject', subject, null), field('Format', type, null)),
      field('Schema', schema, null),
      field('References', references, 'One name=subject:version on each line.'),
      outcome,
    ],
    submit: 'Register',
    onSubmit: register,
  });
  form.oninput = forgetOutcome;
  const submit = /** @type {HTMLButtonElement} */ (form.querySelector('[type=submit]'));
  submit.before(
    file,
    button('Open file', () => file.click()),
    button('Check', () => form.reportValidity() && showFailure(check)),
  );
  if (!mayRegister) submit.remove();
}
